import EnergyGuardRules
import Tables

/// Reads one line at a time by columns that are known in advance, for feeds and replays, where nothing can be inferred.
struct NamedColumns: Sendable {
    /// Why a line is not a reading.
    struct Problem: Error, Equatable, CustomStringConvertible {
        let description: String
        /// Whether it shows that other lines were misread.
        var isOfWholeFile = false
    }

    /// A column, which must have a value if the user named it.
    struct Column: Sendable {
        var choice: ColumnChoice
        var divisor: Double
        var isRequired: Bool

        /// The unit is the one after a colon, else `unit`, else the one in the name.
        init(_ text: String, unit: MeterUnit? = nil, isRequired: Bool = true) {
            choice = ColumnChoice(text.lowercased())
            divisor = (choice.unit ?? unit ?? ChannelMeaning([text]).unit)?.divisor ?? 1
            self.isRequired = isRequired
        }
    }

    var floor: Int?
    var floorColumn = Column("piano")
    /// In small letters: one column, or those of date and time.
    var time = ["timestamp"]
    /// Whether a line without a time was measured when it arrived.
    var isTimeOptional = false
    /// If set, a time must be RFC 3339, or a whole number of this many milliseconds since 1970.
    var timeUnitMs: Int64?
    var order = DateText.Order.dayFirst
    var zone = CivilZone.utc
    var energy: Column? = Column("sensore1_kwh")
    var export: Column? = Column("exported_kwh", isRequired: false)
    var power: Column? = Column("sensore2_kw")
    var current: Column? = Column("sensore3_corrente", isRequired: false)
    var voltage: Column? = Column("sensore3_tensione", isRequired: false)
    /// Whether the energy is that of an interval.
    var isUsage = false
    private var clocks: [Int: WallClock] = [:]
    private var untimedMs: [Int: Int64] = [:]

    /// The columns of this project's own readings.
    init() {}

    /// The columns that flags name, and otherwise those of this project's own readings.
    init(_ options: MeterFileOptions) throws(MeterFileRefusal) {
        func column(_ name: MeterFileOptions.Name, or usual: Column?) throws(MeterFileRefusal) -> Column? {
            guard let text = options.column(name) else {
                return options.excludes(name) ? nil : usual.map { Column($0.choice.name, isRequired: false) }
            }
            let quantity = MeterFileOptions.quantities.first { $0.key == name }?.value
            guard ColumnChoice(text).unit?.quantity ?? quantity == quantity else {
                throw .usage("--\(name.rawValue) has a unit of another quantity: \(text.cited)")
            }
            let unit = options.unit?.quantity == quantity ? options.unit : nil
            if let quantity, quantity.isLoad, ColumnChoice(text).unit ?? unit ?? ChannelMeaning([text]).unit == nil {
                throw MeterFileRefusal(
                    "a feed does not show the unit of \(text.cited)",
                    quantity.units.map { .init(name, "\(text):\($0.symbol)") })
            }
            return Column(text, unit: unit, isRequired: quantity?.isLoad == true && name != .export)
        }
        (floor, zone, isUsage) = (options.floor, options.zone, options.column(.usage) != nil)
        floorColumn = options[.floorColumn].map { Column($0) } ?? floorColumn
        time = options[.time]?.lowercased().split(separator: "+").map(String.init) ?? time
        (isTimeOptional, order) = (options[.time] == nil, options.isMonthFirst == true ? .monthFirst : .dayFirst)
        energy = try column(isUsage ? .usage : .energy, or: energy)
        (export, power) = (try column(.export, or: export), try column(.power, or: power))
        (current, voltage) = (try column(.current, or: current), try column(.voltage, or: voltage))
    }

    /// The values of a line, unchecked. `field` returns the text of a column by its name in small letters, or an empty one.
    mutating func reading(nowMs: Int64, _ field: (String) -> String) throws(Problem) -> Reading {
        let place = if let floor { Double(floor) } else { try Self.numbers(floorColumn, field)[0] }
        guard let piano = Int(exactly: place) else { throw Problem(description: "\(place) is not a floor") }
        let (powers, currents, voltages) = (
            try Self.numbers(power, field), try Self.numbers(current, field), try Self.numbers(voltage, field)
        )
        var kwh: Double?
        do throws(Problem) { kwh = Self.sum(try Self.numbers(energy, field)) } catch {
            // An overload must not be lost with the register, which becomes an error code.
            guard !powers.isEmpty, !isUsage else { throw error }
            kwh = -1
        }
        let phases = [currents, voltages].map { (2...Reading.phasesMax).contains($0.count) ? $0 : [] }
        return Reading(
            piano: piano, kwh: kwh, exportedKwh: Self.sum(try Self.numbers(export, field)), kw: Self.sum(powers),
            amp: currents.max(),
            volt: phases[1].isEmpty ? voltages.first : nil,
            phases: (0..<max(phases[0].count, phases[1].count)).map {
                Reading.Phase(amp: phases[0].dropFirst($0).first, volt: phases[1].dropFirst($0).first)
            },
            timestampMs: try moment(
                time.map(field).filter { !$0.isEmpty }.joined(separator: " "), floor: piano, nowMs: nowMs))
    }

    private static func sum(_ terms: [Double]) -> Double? {
        terms.count > 1 ? ReadingBuilder.rounded(terms.reduce(0, +)) : terms.first
    }

    private static func numbers(_ column: Column?, _ field: (String) -> String) throws(Problem) -> [Double] {
        guard let column else { return [] }
        let texts = column.choice.terms { name in
            field(name).isEmpty ? (0..<3).map { field("\(name).\($0)") }.filter { !$0.isEmpty } : [field(name)]
        }
        if texts == nil, column.isRequired { throw Problem(description: "\(column.choice.name) is missing") }
        return try (texts ?? []).map { text throws(Problem) in
            // Swift reads 0x10, too.
            guard let value = Double(text), value.isFinite, !text.contains(where: { "xX".contains($0) }) else {
                throw Problem(description: "\(column.choice.name) is not a number: \(text.cited)")
            }
            return value / column.divisor
        }
    }

    private mutating func moment(_ text: String, floor: Int, nowMs: Int64) throws(Problem) -> Int64 {
        if text.isEmpty {
            guard isTimeOptional else {
                throw Problem(description: "\(time.joined(separator: "+")) is missing: name its column with --time")
            }
            // Lines that arrive together were measured one after the other.
            untimedMs[floor] = max(nowMs, (untimedMs[floor] ?? 0) + 1)
            return untimedMs[floor] ?? nowMs
        }
        if let timeUnitMs {
            if let count = UInt64(text), count < 1 << 50 { return Int64(count) * timeUnitMs }
            guard let ms = EnergyTime.milliseconds(text) else {
                throw Problem(description: "expected an RFC 3339 time or milliseconds since 1970, found \(text.cited)")
            }
            return ms
        }
        let stamp = DateText(text)?.start
        guard let localMs = stamp?.localMs(order) else {
            if stamp?.day != nil {
                let advice =
                    order == .monthFirst
                    ? "has the day first: leave out --month-first" : "has the month first: give --month-first"
                throw Problem(description: "\(text.cited) \(advice)", isOfWholeFile: true)
            }
            guard let time = Double(text).flatMap(RowTime.init(number:)), time.offsetSeconds == 0 else {
                throw Problem(
                    description:
                        "\(text.cited) is not a time: expected RFC 3339, seconds since 1970, or a date and a time of day"
                )
            }
            return time.localMs
        }
        if let offset = stamp?.offsetSeconds { return localMs - Int64(offset) * 1_000 }
        guard let placement = clocks[floor, default: WallClock(isNewestFirst: false)].place(localMs, in: zone) else {
            throw Problem(description: "clocks skipped \(text) in \(zone.name)")
        }
        return placement.ms
    }
}
