import ApplicationKit
import CSV
package import EnergyGuardRules
import Settings
import Tables

/// What the user says about a file. Everything that is left out is inferred.
package struct MeterFileOptions: Sendable {
    /// The flags of `stormo energy import`, which are also the query parameters of an upload.
    package enum Name: String, CaseIterable, Sendable {
        case floor
        case timeZone = "time-zone"
        case floorColumn = "floor-column"
        case time, energy, usage, power
        case meanPower = "mean-power"
        case export, current, voltage
        case nominalVoltage = "nominal-voltage"
        case unit, every, stamps
        case monthFirst = "month-first"
        case dayFirst = "day-first"
        case decimal, encoding, select, sheet, member
        case netPhases = "net-phases"
        case sameTime = "same-time"
    }

    /// What the time of a row marks.
    package enum Stamps: String, CaseIterable, Sendable {
        case start
        case end
    }

    /// What becomes of rows that have the same time and different values.
    package enum SameTime: String, CaseIterable, Sendable {
        case add
        case skip
    }

    /// The names of all options.
    package static let names = Name.allCases.map(\.rawValue)
    /// The options that name columns of values, and what those measure.
    static let quantities: KeyValuePairs<Name, MeterUnit.Quantity> = [
        .energy: .energy, .usage: .energy, .power: .power, .meanPower: .power, .export: .energy, .current: .current,
        .voltage: .voltage,
    ]

    /// The floor of all readings.
    package var floor: Int?
    private var knownZone: CivilZone?
    /// Whether the blocks of a table are told apart; see ``TableBlocks``.
    var separatesBlocks = false
    private(set) var nominalVoltage: Double?
    private(set) var unit: MeterUnit?
    private(set) var everyMs: Int64?
    private(set) var stamps: Stamps?
    private(set) var sameTime: SameTime?
    private(set) var isMonthFirst: Bool?
    private(set) var decimal: NumberText.Marks?
    private(set) var encoding = TextEncoding.unnamed
    private var given: [Name: String] = [:]

    /// Reads the options from flags or query parameters. `zone` applies unless `time-zone` is given, and is nil if unknown.
    package init(zone: CivilZone?, _ value: (String) -> String? = { _ in nil }) throws(MeterFileRefusal) {
        for name in Name.allCases { given[name] = value(name.rawValue) }
        for name in [Name.monthFirst, .dayFirst, .netPhases]
        where try parse(name, "true or false", { Bool($0) }) == false {
            given[name] = nil
        }
        for (one, other) in [(Name.usage, Name.energy), (.power, .meanPower), (.monthFirst, .dayFirst)]
        where column(one) != nil && column(other) != nil {
            throw .usage("--\(one.rawValue) and --\(other.rawValue) contradict each other: give one of them")
        }
        if let usage = column(.usage), ColumnChoice(usage).name == column(.meanPower).map(ColumnChoice.init)?.name {
            throw .usage("--usage and --mean-power name the same column: give one of them")
        }
        if let empty = Name.allCases.first(where: { given[$0] == "" }) {
            throw .usage("--\(empty.rawValue) needs a value")
        }
        if excludes(.energy), excludes(.power), column(.usage) ?? column(.meanPower) == nil {
            throw .usage("--energy and --power cannot both be none: a meter shows at least one of them")
        }
        do { knownZone = try given[.timeZone].map(ZoneFile.zone(named:)) ?? zone } catch {
            throw MeterFileRefusal(wrapping: error)
        }
        do { encoding = try TextEncoding(given[.encoding]) } catch { throw .usage("\(error)") }
        floor = try parse(.floor, "a whole number") { Int($0) }
        nominalVoltage = try parse(.nominalVoltage, "a voltage, as in 230") {
            Double($0).flatMap { $0.isFinite ? $0 : nil }
        }
        unit = try parse(.unit, "kWh, Wh, MWh, kW, W or MW") {
            MeterUnit(symbol: $0).flatMap { $0.quantity.isLoad ? $0 : nil }
        }
        stamps = try parse(.stamps, "start or end") { Stamps(rawValue: $0) }
        sameTime = try parse(.sameTime, "add or skip") { SameTime(rawValue: $0) }
        decimal = try parse(.decimal, "point or comma") { NumberText.Marks(rawValue: $0) }
        everyMs = try parse(.every, "from 1s to 31d, as in 15m or 1h") { text in
            Quantity.durationMs(text, unit: "s").flatMap { (1_000...31 * 86_400_000).contains($0) ? Int64($0) : nil }
        }
        isMonthFirst = given[.monthFirst] != nil ? true : given[.dayFirst] != nil ? false : nil
    }

    /// The options after the user has taken a choice. One that names the consumption replaces another that does.
    func taking(_ choice: MeterFileRefusal.Choice) throws(MeterFileRefusal) -> Self {
        let rivals = [[Name.energy, .usage, .meanPower], [.power, .meanPower]].map { $0.map(\.rawValue) }
        var options = try Self(zone: knownZone) { name in
            if name == choice.option { return choice.value }
            let isReplaced = rivals.contains { $0.contains(choice.option) && $0.contains(name) }
            return Name(rawValue: name).flatMap { isReplaced && !excludes($0) ? nil : given[$0] }
        }
        options.floor = floor
        return options
    }

    func includes(_ choice: MeterFileRefusal.Choice) -> Bool {
        Name(rawValue: choice.option).map { given[$0] == choice.value } ?? false
    }

    /// The zone of the building's days, and of times that do not state theirs.
    package var zone: CivilZone { knownZone ?? .utc }

    /// The text of an option.
    subscript(_ name: Name) -> String? { given[name] }

    /// The column that an option names; nil if it is not given, or is `none`.
    func column(_ name: Name) -> String? { excludes(name) ? nil : given[name] }

    /// Whether an option is `none`.
    func excludes(_ name: Name) -> Bool { given[name] == "none" }

    /// Is called for a file whose times are local.
    func requireZone() throws(MeterFileRefusal) {
        guard knownZone == nil else { return }
        throw MeterFileRefusal(
            "the file's times are local, and neither it nor the building has a time zone such as Europe/Rome",
            [.init(.timeZone, "UTC")])
    }

    var namesColumns: Bool { given[.time] != nil || Self.quantities.contains { column($0.key) != nil } }

    /// The conditions of `select`, all of which a row must meet.
    var selections: [String] { given[.select]?.split(separator: ";").map(String.init) ?? [] }

    /// A choice that adds a condition to `select`.
    func choice(selecting condition: String) -> MeterFileRefusal.Choice {
        .init(.select, (selections + [condition]).joined(separator: ";"))
    }

    private func parse<Value>(_ name: Name, _ expected: String, _ read: (String) -> Value?) throws(MeterFileRefusal)
        -> Value?
    {
        guard let text = given[name] else { return nil }
        guard let value = read(text) else { throw .usage("--\(name.rawValue) is \(expected); found \(text.cited)") }
        return value
    }
}
