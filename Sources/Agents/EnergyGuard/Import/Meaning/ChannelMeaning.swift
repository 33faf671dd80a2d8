import Tables

/// What the header of a column, and the labels in its rows, say about a series of values.
struct ChannelMeaning: Equatable, Sendable {
    enum Direction: Sendable {
        case imported, exported
        /// Produced or stored on the site, which is not the same as exported.
        case generated
        /// Imported minus exported.
        case net
    }

    enum Form: Sendable {
        case register, dailyCounter, usage, meanPower, instantPower
    }

    var quantity: MeterUnit.Quantity?
    var unit: MeterUnit?
    var direction: Direction?
    /// What the words suggest. The values may overrule it, unless `isFormDefined`.
    var form: Form?
    /// Whether a specification defines the form.
    var isFormDefined = false
    /// From 0.
    var phase: Int?
    /// Tells the registers of different tariffs apart.
    var tariff: String?
    /// Gas, money, reactive energy, a maximum and the like.
    var isForeign = false
    var isMain = false
    var isTotal = false
    /// The words without those of phase and tariff. The parts of one meter have the same.
    var stem: [String] = []

    var isPart: Bool { phase != nil || tariff != nil }
    /// Whether consumption might be computed from the series.
    var mayBeLoad: Bool { !isForeign && quantity?.isLoad != false }
}

extension ChannelMeaning {
    private typealias Vocabulary = MeterVocabulary

    /// Fields whose unit is fixed by their maker and written nowhere.
    private static let unitsOfFields: [(field: Words.Vocabulary, unit: MeterUnit)] = [
        ("act_energy act_ret_energy aenergy total_act_ret", .wattHour), ("act_power apower", .watt),
    ]

    /// Reads a header and any labels. The first text with a unit gives the unit.
    init(_ texts: [String]) {
        let text = texts.joined(separator: " ")
        let words = Words(text)
        let named = Self.quantity(in: words)
        unit =
            texts.lazy.compactMap { Self.unit(in: $0, of: named) }.first
            ?? Self.unitsOfFields.first { words.has($0.field) }?.unit
        quantity = unit?.quantity ?? named
        direction = Self.direction(in: words, text: text)
        isMain = words.has(Vocabulary.main)
        isTotal = words.has(Vocabulary.total)
        isForeign =
            words.has(Vocabulary.foreign) || text.contains { $0.isCurrencySymbol || "%°".contains($0) }
            || Self.isDerived(words, quantity) || unit == nil && words.has(Vocabulary.status)
        form = Self.form(in: words, of: quantity)
        readParts(words.list)
        if let code = OBISCode(in: text) { code.apply(to: &self) }
        // The field of this project's own readings.
        if words.has("sensore_1_kwh") { (form, isFormDefined) = (.register, true) }
    }

    /// Whether a cell's text tells what kind of values its row or column holds, as `Injection`, `kWh` or `1.8.0` do.
    static func isLabel(_ text: String) -> Bool {
        let words = Words(text)
        guard words.list.count <= 8 else { return false }
        if OBISCode(in: text) != nil { return true }
        guard !text.contains(where: \.isNumber) || words.has("m_3") else { return false }
        let meaning = Self([text])
        return meaning.unit.map { $0.symbol.count > 1 } == true || meaning.direction != nil
            || words.list.count <= 3 && words.has(Vocabulary.foreign)
    }

    /// The unit in a text. A number before it, as in `6 kW`, makes it a quantity and not the unit of a series.
    static func unit(in text: String, of quantity: MeterUnit.Quantity? = nil) -> MeterUnit? {
        let words = Words(text)
        if words.has("kw_h k_wh k_w_h kwhs kilowatt_hour* kilowattstunde* kilowattuur") {
            return MeterUnit.Quantity.energy.baseUnit
        }
        if words.has("watt_hour* watthour* wattstunde*") { return .wattHour }
        if words.has("k_w") { return MeterUnit.Quantity.power.baseUnit }
        let spelled = ["watt": "w", "watts": "w", "kilowatt": "kw", "kilowatts": "kw"]
        let units = words.list.compactMap { MeterUnit(symbol: spelled[$0] ?? $0) }
        if let load = units.first(where: { $0.quantity == .energy }) ?? units.first(where: { $0.quantity == .power }) {
            return load
        }
        // A single letter may be a phase or a word.
        let isBracketed = text.last == ")" || text.last == "]"
        return units.last { unit in
            unit.quantity == quantity
                || quantity?.isLoad != true && unit.symbol.lowercased() == words.list.last
                    && (isBracketed || unit.symbol != "A" || text == "A")
                || words.has("strom stroom") && isBracketed
        }
    }

    private static func quantity(in words: Words) -> MeterUnit.Quantity? {
        if words.has(Vocabulary.voltage) || words.has("u_1 u_2 u_3 v_1 v_2 v_3 u_l") && words.list.count <= 3 {
            return .voltage
        }
        if words.has(Vocabulary.consumed), !words.has(Vocabulary.instant) {
            return words.has("power_consumption") || !words.has(Vocabulary.power) ? .energy : .power
        }
        if words.has(Vocabulary.power) { return .power }
        if words.has(Vocabulary.energy) || words.has(Vocabulary.register) { return .energy }
        return words.has(Vocabulary.current) || words.has("i_1 i_2 i_3 i_l") ? .current : nil
    }

    private static func isDerived(_ words: Words, _ quantity: MeterUnit.Quantity?) -> Bool {
        // In `15 min`, the word is not a minimum.
        let isDuration = words.has("1_min 5_min 10_min 15_min 30_min 60_min") && !words.has("l_1_min")
        return words.has(Vocabulary.derived) && !isDuration || quantity == .power && words.has("peak spitze*")
            || quantity == .voltage && words.has("12 23 31 ll l_1_l_2 l_2_l_3 l_3_l_1 ab bc ca")
            || quantity == .current && words.has("n")
    }

    private static func direction(in words: Words, text: String) -> Direction? {
        let signs = Set(text.lowercased().split { $0.isWhitespace || "()[]_/',".contains($0) })
        let isImport = words.has(Vocabulary.imported) || !signs.isDisjoint(with: ["a+", "+a", "p+", "+p", "e+"])
        let isExport = words.has(Vocabulary.exported) || !signs.isDisjoint(with: ["a-", "-a", "p-", "-p", "e-"])
        // `terug geleverd` and `delivered to grid` have a word of each direction.
        if isExport { return isImport && words.has("import afname *bezug* offtake") ? .net : .exported }
        if words.has(Vocabulary.generated) { return .generated }
        return isImport ? .imported : words.has(Vocabulary.net) ? .net : nil
    }

    private static func form(in words: Words, of quantity: MeterUnit.Quantity?) -> Form? {
        if quantity == .power {
            if words.has(Vocabulary.instant) { return .instantPower }
            return words.has(Vocabulary.mean) || words.has(Vocabulary.consumed) || words.has("interval*")
                ? .meanPower : nil
        }
        if words.has("interval* delta") { return .usage }
        if words.has(Vocabulary.register) { return .register }
        return words.has(Vocabulary.daily) ? .dailyCounter : words.has(Vocabulary.consumed) ? .usage : nil
    }

    private mutating func readParts(_ words: [String]) {
        var tariffWords: [String] = []
        // The letter of the unit ampere is not phase A.
        let unitIndex = unit?.symbol == "A" ? words.lastIndex(of: "a") : nil
        for (index, word) in words.enumerated() where index != unitIndex {
            let previous = index > 0 ? words[index - 1] : ""
            if let number = Int(word) {
                if Vocabulary.phase.contains(previous), (1...3).contains(number) {
                    phase = number - 1
                } else if Vocabulary.tariffLetters.contains(previous) || tariffWords.last == previous {
                    tariffWords.append(word)
                }
            } else if let letter = ["a", "b", "c"].firstIndex(of: word), !Words(previous).has(Vocabulary.identity) {
                phase = phase ?? letter
            } else if Words(word).has(Vocabulary.tariff) {
                tariffWords.append(word)
            } else if word.count > 1 {
                stem.append(word)
            }
        }
        tariff = tariffWords.isEmpty ? nil : tariffWords.joined(separator: " ")
    }
}
