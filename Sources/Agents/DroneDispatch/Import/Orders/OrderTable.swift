import CSV
import DroneDispatchRules
import Tables

/// A table of orders with known columns, which turns rows into orders. An error of a row names the cell and the remedy.
struct OrderTable: Sendable {
    private static let priorities: [(DeliveryPriority, Words.Vocabulary)] = [
        (.low, "low niedrig gering bassa basso"), (.normal, "normal standard medium mittel normale media"),
        (.high, "high hoch alta alto"), (.urgent, "urgent critical dringend eilig urgente"),
    ]

    let table: Table
    let columns: OrderColumns
    let options: OrderFileOptions
    /// The unit of weights whose cells have none; nil if nothing states it.
    private let weightUnit: WeightUnit?

    /// Throws if the file as a whole can be read in two ways.
    init(_ table: Table, options: OrderFileOptions) throws(FileProblem) {
        self.table = table
        self.options = options
        columns = try OrderColumns(table, options: options)
        weightUnit = columns.weightUnit
        if let doubt = unitDoubt ?? commaDoubt ?? weightDoubt ?? (columns.isBasic ? nil : timeDoubt ?? clockDoubt) {
            throw FileProblem(doubt)
        }
    }

    /// How the file is read, and what may still be wrong.
    var summary: [String] {
        let hasOwnUnits = !columns[.weightUnit].isEmpty || columns[.weight].first?.unit != nil
        let unit = hasOwnUnits ? "the unit of each row" : weightUnit?.rawValue ?? "kg, since the column names no unit"
        let cut = table.shortLastCell.map { "the file may be truncated: it ends in the short cell \($0.quoted)" }
        let origin = options.origin.map { "\($0.latitude),\($0.longitude) is the origin of each order without one" }
        let weights =
            (columns[.weight].isEmpty ? [] : ["weights in \(unit)"])
            + (options.weightKg.map { ["\($0) kg for each order without a weight"] } ?? [])
        return ["\(table.format), rows: \(table.rowCount), \(weights.joined(separator: ", "))"]
            + columns.summary(of: table)
            + [origin, timeDoubt.map { "times are read as seconds; \($0)" }, cut].compactMap(\.self)
    }

    func demand(in row: TableRow) throws(FileProblem) -> DeliveryDemand {
        let hasOrigin = [OrderField.origin, .originLat, .originLon].contains { !text($0, in: row).isEmpty }
        let origin: GeoPoint
        if let given = options.origin, !hasOrigin {
            origin = given
        } else {
            origin = try place(.origin, .originLat, .originLon, in: row)
        }
        return DeliveryDemand(
            origin: origin,
            destination: try place(.destination, .destinationLat, .destinationLon, in: row),
            weightKg: try kilograms(in: row))
    }

    /// The reference and the priority.
    func terms(in row: TableRow) throws(FileProblem) -> DeliveryTerms {
        let reference = CSVCell.unescaped(text(.reference, in: row))
        if let problem = OrderEntrance.problem(ofReference: reference), !reference.isEmpty {
            throw FileProblem("reference: \(problem); ignore the column with \(options.offer("reference=none"))")
        }
        return DeliveryTerms(reference: reference.isEmpty ? nil : reference, priority: try priority(in: row))
    }

    /// The cells of a field.
    func text(_ field: OrderField, in row: TableRow) -> String {
        columns[field].map { row[$0.index] }.joined(separator: " ")
    }

    /// Reads `45.07, 7.68`, as maps copy a place, and `45,07; 7,68`.
    static func place(inCell text: String) -> GeoPoint? {
        var parts = text.replacing(", ", with: " ").split { " ;()".contains($0) }
        if parts.count == 1, text.contains(".") { parts = parts[0].split(separator: ",") }
        let numbers = parts.compactMap { Double($0.replacing(",", with: ".")) }
        return parts.count == 2 && numbers.count == 2 ? GeoPoint(latitude: numbers[0], longitude: numbers[1]) : nil
    }

    private func place(
        _ both: OrderField, _ latitude: OrderField, _ longitude: OrderField, in row: TableRow
    ) throws(FileProblem) -> GeoPoint {
        if let north = columns[latitude].first, let east = columns[longitude].first {
            return GeoPoint(
                latitude: try degrees(north, signs: ["N": 1, "S": -1], in: row),
                longitude: try degrees(east, signs: ["E": 1, "W": -1], in: row))
        }
        let cell = text(both, in: row)
        guard let place = Self.place(inCell: cell) else {
            throw FileProblem("\(both.rawValue) is not a latitude and a longitude: \(cell.quoted)")
        }
        return place
    }

    private func degrees(_ column: TableColumn, signs: [String: Double], in row: TableRow) throws(FileProblem) -> Double
    {
        guard let found = column.measurement(in: row), case let side = found.unit.filter({ $0 != "°" }),
            let sign = side.isEmpty ? 1 : signs[side]
        else { throw FileProblem("\(column.name) is not a number of degrees: \(row[column.index].quoted)") }
        return found.value * sign
    }

    private func kilograms(in row: TableRow) throws(FileProblem) -> Double {
        if let given = options.weightKg, text(.weight, in: row).isEmpty { return given }
        let column = columns[.weight][0]
        let rowUnit = columns[.weightUnit].isEmpty ? weightUnit ?? .kg : WeightUnit(text(.weightUnit, in: row))
        guard let found = column.measurement(in: row), let unit = found.unit.isEmpty ? rowUnit : WeightUnit(found.unit)
        else {
            let cells = ([column] + columns[.weightUnit]).map { row[$0.index] }.joined(separator: " ")
            throw FileProblem("\(column.name) is not a weight in kg, g, lb or oz: \(cells.quoted)")
        }
        return unit == .kg ? found.value : (found.value * unit.kilograms).rounded(decimals: 6)
    }

    private func priority(in row: TableRow) throws(FileProblem) -> DeliveryPriority {
        let cell = text(.priority, in: row)
        if cell.isEmpty { return .normal }
        if let given = options.priorities[Words.folded(cell)] { return given }
        let words = Words(cell)
        if words.list.count == 1, let known = Self.priorities.first(where: { words.has($0.1) }) { return known.0 }
        throw FileProblem(
            "the priority \(cell.quoted) is not low, normal, high or urgent: say what it means, as in "
                + "\(options.flag(.priorities)) '\(cell.prefix(20))=high'")
    }

    private var timeDoubt: String? {
        OrderField.allCases.filter(\.holdsTimes).compactMap { OrderTimes.doubt(about: $0, columns, options: options) }
            .first
    }

    /// A bare time of day beside a day of delivery may be the time of the order or of the delivery.
    private var clockDoubt: String? {
        guard options.columns[.time] == nil, columns[.time].count == 1, let clock = columns[.time].first,
            clock.dates.days == 0, clock.dates.clocks > 0, OrderLabel(clock.name)?.meanings == [.time]
        else { return nil }
        for field in [OrderField.window, .latest, .earliest] {
            guard columns[field].count == 1, let day = columns[field].first, day.dates.days > 0, !day.dates.hasTimeOfDay
            else { continue }
            return "\(clock.name.quoted) may belong to \(day.name.quoted) or be the time of the order: give "
                + "\(options.offer("\(field.rawValue)=\(day.name)+\(clock.name)")) or \(options.offer("time=\(clock.name)"))"
        }
        return nil
    }

    /// A column of an unknown name that holds nothing but units of weight. `GR` and `LB` are countries too.
    private var unitDoubt: String? {
        guard weightUnit == nil, !columns[.weight].isEmpty, columns[.weightUnit].isEmpty,
            options.columns[.weightUnit] == nil,
            let column = table.columns.first(where: { $0.filled > 0 && $0.values.allSatisfy { WeightUnit($0) != nil } })
        else { return nil }
        return
            "\(column.name.quoted) may hold the unit of the weights: give \(options.offer("weight_unit=\(column.name)")) or "
            + options.offer("weight_unit=none")
    }

    /// Weights that may have lost their fraction to the next column in every row.
    private var commaDoubt: String? {
        columns[.weight].first.flatMap { table.splitNumber(in: $0) }.map {
            "each row has more commas than the header, so \($0) may be one weight: put the weights in quotes, or give "
                + "\(options.flag(.decimal)) point"
        }
    }

    /// Weights that would be a thousand times too large or too small without being refused in every row.
    private var weightDoubt: String? {
        guard let column = columns[.weight].first else { return nil }
        let numbers = column.values.compactMap { text in
            NumberText(text)?.value(column.verdict.marks).map { (text, $0) }
        }
        let tooHeavy = numbers.filter { $0.1 > FleetSettings().heaviestPayloadKg }
        let units = [weightUnit] + (columns[.weightUnit].flatMap(\.values) + [column.unit ?? ""]).map { WeightUnit($0) }
        if units.allSatisfy({ $0 == nil }), let example = tooHeavy.first, 3 * tooHeavy.count > numbers.count {
            return
                "\(column.name.quoted) names no unit, and \(example.0) is too much for kilograms: give the unit, as in "
                + options.offer("weight=\(column.name):g")
        }
        guard units.contains(.g), options.decimal == nil, column.evidence.proven == nil, table.separator != nil,
            let example = numbers.first(where: { $0.1 != $0.1.rounded() })
        else { return nil }
        let flag = options.flag(.decimal)
        return
            "\(example.0.quoted) g may have a decimal mark or separate thousands: give \(flag) point or \(flag) comma"
    }
}
