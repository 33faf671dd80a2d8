import Tables

/// Which columns of a table hold values, and which say what the values of a row are.
struct ValueLayout {
    /// A column of values, or all the columns of ``DaySlots``.
    struct Values {
        let column: TableColumn
        /// The texts that describe it, the header first.
        var texts: [String]
        var flag: (name: MeterFileOptions.Name, unit: MeterUnit?)?
    }

    private typealias Vocabulary = MeterVocabulary

    private(set) var values: [Values] = []
    /// Columns whose cells give the direction, unit or tariff of their row.
    private(set) var labels: [TableColumn] = []
    /// Columns whose cells name the meter of their row.
    private(set) var meters: [TableColumn] = []
    /// Nil if all rows are of one floor.
    private(set) var floor: TableColumn?
    /// Other columns of text with a few different values.
    private(set) var others: [TableColumn] = []
    /// Columns of changing numbers that are not known to be anything.
    private(set) var ignored: [TableColumn] = []
    /// All columns of changing numbers that no flag names.
    private(set) var changing: [TableColumn] = []
    /// Columns of free text in which some cell reads like a label.
    private(set) var remarks: [TableColumn] = []
    private let preamble: [String]
    /// Whether a title above the table is just a word such as `Gas`.
    private let isOfOtherMedium: Bool

    /// - Parameter splitsByRemarks: takes ``remarks`` for labels.
    init(_ table: Table, own: [TableColumn], times: TimeLayout, options: MeterFileOptions, splitsByRemarks: Bool) throws
    {
        preamble = table.preamble.map { $0.joined(separator: " ") }
        let titles = table.preamble.joined().map(Words.init).filter { $0.list.count == 1 }
        isOfOtherMedium =
            titles.contains { $0.has(Vocabulary.otherMedia) } && !titles.contains { $0.has(Vocabulary.energy) }
        if options.floor == nil {
            floor =
                try options[.floorColumn].map { try table.columns(of: .floorColumn, $0)[0] } ?? table.column(
                    named: "piano") ?? table.column(named: "floor")
            guard floor != nil else { throw MeterFileRefusal.withoutFloor }
        }
        for (name, _) in MeterFileOptions.quantities {
            guard let text = options.column(name) else { continue }
            let unit = table.column(named: text) == nil ? ColumnChoice(text).unit : nil
            values += try table.columns(of: name, text).map {
                Values(column: $0, texts: Self.texts(of: $0), flag: (name, unit))
            }
        }
        let taken = times.indices.union(
            values.map(\.column.index) + (times.slots?.columns.map(\.index) ?? []) + [floor?.index ?? -1])
        var numeric: [TableColumn] = []
        for column in own where !taken.contains(column.index) && column.filled > 0 {
            if Self.namesMeters(column, sample: table.sample) {
                meters.append(column)
            } else if 10 * column.numbers >= column.filled, !Self.isOBIS(column) {
                numeric.append(column)
                if (2...4).contains(column.values.count), Words(column.name).has(Vocabulary.resolution) {
                    others.append(column)
                }
            } else if Self.holdsLabels(column) {
                let isRemark = !splitsByRemarks && Self.holdsRemarks(column, in: table)
                if isRemark { remarks.append(column) } else { labels.append(column) }
            } else if (2..<TableLimits.distinctValues).contains(column.values.count) {
                others.append(column)
            }
        }
        changing = numeric.filter { $0.changes > 0 }
        if let slots = times.slots, values.isEmpty {
            values = [
                Values(
                    column: slots.columns[0],
                    texts: [slots.label] + slots.columns[0].notes.filter(ChannelMeaning.isLabel))
            ]
        } else {
            values += measurements(among: numeric)
            let used = Set(values.map(\.column.index))
            ignored = changing.filter { !used.contains($0.index) && !ChannelMeaning([$0.name]).isForeign }
        }
    }

    /// The meaning of a column in rows with these labels. The lines above the table fill in a unit or a direction.
    func meaning(of values: Values, labels: [String], meter: String) -> ChannelMeaning {
        // The letters of a serial number are not words.
        let texts = values.texts + labels + (meter.count(where: \.isNumber) <= 2 ? [meter] : [])
        var meaning = ChannelMeaning(texts)
        guard meaning.unit == nil, meaning.mayBeLoad else { return meaning }
        meaning.isForeign = isOfOtherMedium
        let units = Set(preamble.compactMap(Self.unit(inLine:)))
        meaning.unit =
            units.count == 1
            ? units.first : units.filter { $0.quantity == meaning.quantity }.min { $0.symbol < $1.symbol }
        if meaning.quantity == nil, meaning.direction == nil {
            let above = Words(preamble.suffix(2).joined(separator: " "))
            let isProduction =
                above.has("production injection einspeisung") && !above.has(Vocabulary.consumed)
                && !above.has(Vocabulary.imported)
            meaning.direction = isProduction ? .exported : nil
        }
        meaning.quantity = meaning.unit?.quantity ?? meaning.quantity
        return meaning
    }

    /// Columns without any telling word count only where no other column holds energy or power.
    private func measurements(among numeric: [TableColumn]) -> [Values] {
        let hasValues = numeric.contains { !Self.holdsCodes($0) && Words($0.name).has(Vocabulary.value) }
        let hasLoad = numeric.contains {
            let meaning = ChannelMeaning(Self.texts(of: $0))
            return $0.changes > 0 && meaning.quantity != nil && meaning.mayBeLoad
                && [nil, .imported].contains(meaning.direction)
        }
        let described = numeric.filter {
            let isIdle = hasLoad && $0.wholeRange == 0...0 && !Words($0.name).has(Vocabulary.consumed)
            return !(hasValues || isIdle) || !Self.holdsCodes($0)
        }.map { column in
            let texts = Self.texts(of: column)
            return (values: Values(column: column, texts: texts), meaning: ChannelMeaning(texts))
        }.filter { !$0.meaning.isForeign }
        let telling = described.filter {
            $0.meaning.quantity != nil || $0.meaning.direction != nil
                || $0.meaning.tariff != nil && !Words($0.values.column.name).has("day tag dag rate *tarif*")
        }
        guard !telling.contains(where: \.meaning.mayBeLoad),
            !values.contains(where: { $0.flag?.name != .current && $0.flag?.name != .voltage })
        else {
            return telling.map(\.values)
        }
        let plain = described.filter { $0.meaning.quantity == nil }.map(\.values).filter {
            let words = Words($0.column.name)
            return !words.has(Vocabulary.slot) && !words.has("duration dauer nr no number year month week")
                && ($0.column.changes > 0 || !words.has(Vocabulary.identity))
        }
        let generic = plain.filter { Words($0.column.name).has(Vocabulary.value) }
        // Beside voltages or currents, a column of unknown name is most likely another such value.
        return telling.map(\.values) + (generic.isEmpty && telling.isEmpty ? plain : generic)
    }

    private static func texts(of column: TableColumn) -> [String] {
        let notes = column.notes.enumerated().filter { index, note in
            ChannelMeaning.isLabel(note)
                || index == 0 && Words(note).list.count == 1 && ChannelMeaning.unit(in: note) != nil
        }
        // A note must not contradict the header: above a narrow table, it may be any detail of the account.
        let header = ChannelMeaning([column.name])
        let isComplete = header.unit != nil && (header.direction != nil || header.form != nil)
        return [column.name] + (column.unit.map { ["(\($0))"] } ?? [])
            + (isComplete ? [] : notes.prefix(3).map(\.element))
    }

    /// The unit in a line above the table, unless it belongs to a number, as in `Contracted power 6 kW`.
    private static func unit(inLine line: String) -> MeterUnit? {
        let words = Words(line)
        guard let unit = ChannelMeaning.unit(in: line), unit.quantity.isLoad, !words.has(Vocabulary.derived),
            !words.has(Vocabulary.foreign)
        else { return nil }
        let index = words.list.firstIndex(of: unit.symbol.lowercased()) ?? 0
        let followsNumber = index > 0 && Int(words.list[index - 1]) != nil
        return followsNumber && !(unit.quantity == .energy && words.has(Vocabulary.total)) ? nil : unit
    }

    private static func namesMeters(_ column: TableColumn, sample: [TableRow]) -> Bool {
        let words = Words(column.name)
        guard words.has(Vocabulary.identity), !words.has("type *typ"), !words.has(Vocabulary.status) else {
            return false
        }
        let isText = 10 * column.numbers < column.filled
        let meaning = ChannelMeaning([column.name])
        guard isText || column.wholeRange != nil && meaning.quantity == nil && meaning.direction == nil else {
            return false
        }
        // A number of the row, or a register, does not repeat.
        return 2 * Set(sample.map { $0[column.index] }).count <= max(2, sample.count)
            && !(isText && column.values.allSatisfy { ChannelMeaning.isLabel($0) && !$0.contains("_") })
    }

    /// A few whole numbers without a unit or a direction are codes, whatever their header suggests.
    private static func holdsCodes(_ column: TableColumn) -> Bool {
        let meaning = ChannelMeaning(texts(of: column))
        return column.wholeRange != nil && column.values.count <= min(4, column.filled / 3) && meaning.unit == nil
            && meaning.direction == nil && meaning.mayBeLoad
    }

    private static func isOBIS(_ column: TableColumn) -> Bool { column.values.allSatisfy { OBISCode(in: $0) != nil } }

    /// A column of labels says of every row what it holds, or of the first of each run where cells are merged.
    private static func holdsRemarks(_ column: TableColumn, in table: Table) -> Bool {
        let texts = column.values.filter { $0 != "-" }
        guard !Words(column.name).has(Vocabulary.unit), !texts.contains(where: { MeterUnit(symbol: $0) != nil }) else {
            return false
        }
        let isMerged = column.changes + 1 == column.filled && table.sample.first?[column.index].isEmpty == false
        let areLabels = texts.allSatisfy {
            let meaning = ChannelMeaning([$0])
            return ChannelMeaning.isLabel($0) || meaning.isPart || meaning.quantity != nil
        }
        return !(areLabels && (2 * column.filled > table.rowCount || isMerged))
    }

    private static func holdsLabels(_ column: TableColumn) -> Bool {
        let words = Words(column.name)
        guard column.values.count < TableLimits.distinctValues, !words.has(Vocabulary.status) else { return false }
        if words.has(Vocabulary.unit) || column.values.contains(where: ChannelMeaning.isLabel) { return true }
        let meanings = column.values.map { ChannelMeaning([$0]) }
        return meanings.count > 1 && (meanings.allSatisfy(\.isPart) || Set(meanings.compactMap(\.quantity)).count > 1)
    }
}

extension Table {
    /// The name by which a flag finds a column: its number if an earlier column has the same header.
    func uniqueName(of column: TableColumn) -> String {
        self.column(named: column.name)?.index == column.index ? column.name : "column \(column.index + 1)"
    }

    /// The columns that a flag names. The name of a JSON array stands for its elements.
    func columns(of flag: MeterFileOptions.Name, _ text: String) throws(MeterFileRefusal) -> [TableColumn] {
        if let whole = column(named: text) { return [whole] }
        let choice = ColumnChoice(text)
        let quantity = MeterFileOptions.quantities.first { $0.key == flag }?.value
        let terms = choice.terms { name in
            (column(named: name) ?? columns.first { name == "column \($0.index + 1)" }).map { [$0] }
                ?? (0..<3).compactMap { column(named: "\(name).\($0)") }
        }
        if let terms,
            choice.unit == nil || choice.unit?.quantity == quantity
                || flag == .export && choice.unit?.quantity == .power
        {
            return terms
        }
        if terms != nil || text.lastIndex(of: ":").flatMap({ column(named: String(text[..<$0])) }) != nil {
            let units =
                quantity.map { "with one of \($0.units.map(\.symbol).joined(separator: ", ")) after a colon" }
                ?? "without a unit"
            throw .usage("--\(flag.rawValue) is a column, \(units); found \(text.cited)")
        }
        throw MeterFileRefusal(
            "the file has no column \(choice.name.cited) for --\(flag.rawValue); its columns are \(columns.map(\.name).cited)"
        )
    }
}

extension MeterFileRefusal {
    static let withoutFloor = Self("the file does not say which floor it is of: give --floor, or --floor-column")
}
