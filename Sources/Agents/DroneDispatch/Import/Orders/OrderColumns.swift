import CSV
import Tables

/// Which columns of a table hold which field of an order.
struct OrderColumns: Sendable {
    /// A table with all of these may have any other columns, so nothing in those can make it unreadable.
    private static let basic: [OrderField] = [.time, .originLat, .originLon, .destinationLat, .destinationLon, .weight]

    /// One column each. Times may have a date and a time of day, and a qualifier has all columns that are named like it.
    private(set) var chosen: [OrderField: [TableColumn]] = [:]
    /// The units that the user gave after the names.
    private(set) var units: [OrderField: String] = [:]
    /// Whether the table has the six basic columns under their documented names.
    let isBasic: Bool

    /// Throws if a required column is missing, or if several could hold one field.
    init(_ table: Table, options: OrderFileOptions) throws(FileProblem) {
        isBasic = Self.basic.allSatisfy { table.column(named: $0.rawValue) != nil }
        for (field, text) in options.columns { try assign(text, to: field, in: table, options: options) }
        let taken = indices
        let free = Dictionary(
            grouping: table.columns.filter { !taken.contains($0.index) }, by: OrderField.init(qualifying:))
        let candidates = free[nil, default: []].compactMap { Candidate($0, hasOrigin: options.origin != nil) }
        for field in OrderField.allCases where chosen[field] == nil {
            let named = try choose(among: candidates.filter { $0.field == field }, options: options)
            chosen[field] = free[field] ?? named
        }
        // Shops export grams beside the unit in which they display them.
        if weightUnit != nil, options.columns[.weightUnit] == nil { chosen[.weightUnit] = [] }
        let takesOrigin = options.origin != nil && (self[.originLat] + self[.originLon]).isEmpty
        let places: [OrderField] =
            (self[.origin].isEmpty && !takesOrigin ? [.originLat, .originLon] : [])
            + (self[.destination].isEmpty ? [.destinationLat, .destinationLon] : [])
        let missing = (places + (options.weightKg == nil ? [.weight] : [])).filter { self[$0].isEmpty }
        guard !missing.isEmpty else { return }
        let guess = ColumnGuess(missing, in: table, beside: chosen, origin: options.origin)
        let depot = "\(options.flag(.origin)) LATITUDE,LONGITUDE"
        let flags = (guess.pairs.isEmpty ? [] : [options.offer(guess.pairs)]) + (guess.hasOnePlace ? [depot] : [])
        let lacksOrigin = !guess.hasOnePlace && [.originLat, .originLon].allSatisfy(missing.contains)
        let offer = flags.joined(separator: " ") + (lacksOrigin ? ", or give all orders one origin with \(depot)" : "")
        let weight =
            missing.last == .weight
            ? ", or give all orders one weight in kg with \(options.flag(.weight))" : ""
        throw FileProblem(
            "has no column for \(missing.map(\.rawValue).joined(separator: ", ")) among \(Self.names(table.columns)): "
                + "check what they mean and name them, as in \(offer)\(weight). Places must be coordinates, not addresses"
        )
    }

    subscript(_ field: OrderField) -> [TableColumn] { chosen[field] ?? [] }

    /// The unit that the user or the header gives for all weights.
    var weightUnit: WeightUnit? {
        self[.weight].first.flatMap { weight in
            units[.weight].flatMap { WeightUnit($0) } ?? OrderLabel(weight.name)?.unit
                ?? weight.notes.lazy.compactMap { WeightUnit($0) }.first
        }
    }

    /// The indices of the columns that are read.
    var indices: Set<Int> { Set(chosen.values.joined().map(\.index)) }

    /// Which column is read as what, and which are not read.
    func summary(of table: Table) -> [String] {
        let fields = OrderField.allCases.filter { !self[$0].isEmpty }
        let read = fields.map { "\($0.rawValue) = \(self[$0].map(\.name.quoted).joined(separator: " + "))" }
        let used = indices
        let others = table.columns.filter { !used.contains($0.index) && $0.filled > 0 }
        return ["columns: \(read.joined(separator: ", "))"]
            + (others.isEmpty ? [] : ["not read: \(Self.names(others))"])
    }

    /// The first row with the most known column names, and their number.
    static func header(in head: [TableRow], options: OrderFileOptions) -> (place: Table.KnownHeader, names: Int)? {
        let given = Set(options.columns.values.flatMap { $0.lowercased().split { "+:".contains($0) } })
        let counts = head.map { row in
            row.record.fields.prefix(256).count { cell in
                given.contains(cell.lowercased()[...]) || cell.first?.isLetter == true && OrderLabel(cell) != nil
            }
        }
        guard let most = counts.max(), most >= 2, let row = counts.firstIndex(of: most) else { return nil }
        // An order without a digit is invalid, and must be reported rather than taken for units.
        let below = head.dropFirst(row + 1).first?.record.fields ?? []
        let hasUnits =
            !below.joined().contains(where: \.isNumber)
            && zip(head[row].record.fields, below).contains { OrderLabel($0)?.hasUnit($1) == true }
        return ((row, hasUnits), most)
    }

    private struct Candidate {
        let column: TableColumn
        let field: OrderField
        /// 0 for the documented name.
        let rank: Int

        init?(_ column: TableColumn, hasOrigin: Bool) {
            let label = OrderLabel(column.name)
            let bare = hasOrigin ? label?.bareCoordinate.map { (field: $0, rank: 2) } : nil
            guard let found = label?.field(of: column) ?? bare else { return nil }
            // An empty column of time slots must not hide the column of their days.
            guard found.field != .window || column.filled > 0 else { return nil }
            (self.column, field) = (column, found.field)
            rank = column.name.lowercased() == field.rawValue ? 0 : found.rank
        }
    }

    private func choose(among all: [Candidate], options: OrderFileOptions) throws(FileProblem) -> [TableColumn] {
        guard let field = all.first?.field else { return [] }
        // In a basic table, a column such as delivery_time is more likely a record of the past than a wish.
        let candidates = isBasic && field.holdsTimes && field != .time ? all.filter { $0.rank < 2 } : all
        if field.holdsTimes, let pair = dateAndClock(among: candidates.map(\.column)) { return pair }
        let rank = candidates.map(\.rank).min()
        let best = candidates.filter { $0.rank == rank }.map(\.column)
        guard best.count > 1 else { return best }
        if isBasic { return rank == 0 ? [best[0]] : [] }
        throw FileProblem(
            "the columns \(Self.names(best)) could each be \(field.rawValue): choose one, as in "
                + options.offer("\(field.rawValue)=\(best[0].name)"))
    }

    private func dateAndClock(among columns: [TableColumn]) -> [TableColumn]? {
        let dates = columns.filter { $0.dates.days > 0 && !$0.dates.hasTimeOfDay }
        let clocks = columns.filter { $0.dates.days == 0 && $0.dates.clocks > 0 }
        guard columns.count == 2, dates.count == 1, clocks.count == 1 else { return nil }
        if isBasic, clocks[0].name.lowercased() == OrderField.time.rawValue, case .open = dates[0].dates.order {
            return nil
        }
        return dates + clocks
    }

    private mutating func assign(
        _ text: String, to field: OrderField, in table: Table, options: OrderFileOptions
    ) throws(FileProblem) {
        var name = text
        if table.column(named: text) == nil, let colon = text.lastIndex(of: ":") {
            name = String(text[..<colon])
            let unit = String(text[colon...].dropFirst())
            let allowed =
                field == .weight ? WeightUnit.allCases.map(\.rawValue) : field.holdsTimes ? ["s", "days"] : []
            guard allowed.contains(unit) else {
                throw FileProblem("\(field.rawValue) cannot have the unit \(unit.quoted): expected one of \(allowed)")
            }
            units[field] = unit
        }
        let isJoined = field.holdsTimes && table.column(named: name) == nil
        let names = name == "none" ? [] : isJoined ? name.split(separator: "+").map(String.init) : [name]
        chosen[field] = names.compactMap(table.column(named:))
        guard self[field].count < names.count else { return }
        throw FileProblem(
            "has no column \(name.quoted) for \(options.flag(.columns)), only \(Self.names(table.columns))")
    }

    private static func names(_ columns: [TableColumn]) -> String {
        columns.prefix(20).map(\.name.quoted).joined(separator: ", ") + (columns.count > 20 ? ", …" : "")
    }
}
