package import CSV
package import EnergyGuardRules
package import JSON
import Wire

/// How a meter's own files and messages are read: which column holds what, in which unit, and what stands in for what is missing.
package struct ImportedMeter: Sendable {
    /// A column with its unit; in JSON a member, with those above it before points: `energy.total`.
    package struct Column: Equatable, Sendable {
        /// Its name, in small letters.
        package var name: String
        /// What its numbers are divided by: watts by 1,000, which keeps their digits.
        package var divisor: Double

        /// What a column measures, with its units and by what they are divided.
        package enum Quantity: Sendable {
            case energy, power, current, voltage

            fileprivate var divisors: [String: Double] {
                switch self {
                case .energy: ["kwh": 1, "wh": 1_000, "mwh": 0.001]
                case .power: ["kw": 1, "w": 1_000, "mw": 0.001]
                case .current: ["a": 1, "ma": 1_000]
                case .voltage: ["v": 1, "kv": 0.001]
                }
            }

            /// Its units, for people.
            package var units: String {
                switch self {
                case .energy: "kWh, Wh or MWh"
                case .power: "kW, W or MW"
                case .current: "A or mA"
                case .voltage: "V or kV"
                }
            }
        }

        /// The columns that it is the sum of, as phases are in `l1+l2+l3`.
        var terms: [Column] {
            name.split(separator: "+").map { term in
                var column = self
                column.name = String(term)
                return column
            }
        }

        /// `name`, or `name:unit` with a unit such as `Wh` or `W`; nil for a unit that the quantity does not have.
        package init?(_ text: String, _ quantity: Quantity? = nil) {
            let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            name = parts[0].lowercased()
            guard !name.isEmpty else { return nil }
            guard parts.count == 2 else {
                divisor = 1
                return
            }
            guard let known = quantity?.divisors[parts[1].lowercased()] else { return nil }
            divisor = known
        }
    }

    /// Why a line is no reading.
    package struct Problem: Error, Equatable, CustomStringConvertible {
        /// What was expected and found.
        package let description: String
        /// Whether it shows that other lines of the file were misread.
        package let isOfWholeFile: Bool

        /// A problem with these words.
        package init(description: String, isOfWholeFile: Bool = false) {
            self.description = description
            self.isOfWholeFile = isOfWholeFile
        }
    }

    /// The column with the floor's number, unless all readings are of one floor.
    package var floorColumn = Column("piano")
    /// The floor of all readings.
    package var floor: Int?
    /// The column with the time, or those with date and time, as in `date+time`.
    package var time = Column("timestamp")
    /// Whether dates such as 04/12/2026 have the month first.
    package var isMonthFirst = false
    /// If set, times must be RFC 3339 or whole numbers of this many milliseconds since 1970.
    package var timeUnitMs: Int64?
    /// Whether a reading without a time was made when it came.
    package var isTimeOptional = false
    /// The column with the energy register; nil for a meter that has none (see ``PowerSum``).
    package var energy = Column("sensore1_kwh")
    /// Whether that column has what was used in an interval in place of the register (see ``UsageIntervals``).
    package var showsUsage = false
    /// The column with the power; nil for a meter that shows only its register (see ``MeanPower``).
    package var power = Column("sensore2_kw")
    /// The column with the current.
    package var current = Column("sensore3_corrente")
    /// The column with the voltage.
    package var voltage = Column("sensore3_tensione")
    /// The voltage of meters that do not measure it, V. Missing currents are worked out from it.
    package var nominalVoltage: Double?
    /// The zone of times without an offset.
    package var zone = CivilZone.utc

    /// What stands for a register that is missing or no number: an error code.
    private static let unknownRegister = -1.0

    /// The source system's names.
    package init() {}

    /// The columns that a file must have, in two ways: a name with `+` in it is one column, or a sum of several.
    package var headers: [[String]] {
        let needed = [floor == nil ? floorColumn : nil, energy, power].compactMap(\.self)
        let (whole, terms) = (needed.map(\.name), needed.flatMap(\.terms).map(\.name))
        return (whole == terms ? [whole] : [whole, terms]).map { $0 + timeColumns }
    }

    /// The columns with numbers that would be wrong by a thousand if their marks were read wrongly. Who names a larger unit has seen to it.
    package var numberColumns: Set<String> {
        Set([energy, power].compactMap(\.self).filter { $0.divisor >= 1 }.flatMap { [$0] + $0.terms }.map(\.name))
    }

    /// The columns that make up the time.
    package var timeColumns: [String] { time?.name.split(separator: "+").map(String.init) ?? [] }

    /// The reading that the fields of a line make; `field` gives a field's text, empty where there is none. `earlier` has the time of a
    /// floor's reading before, ms since 1970: it decides in the hour that comes twice.
    package func reading(
        nowMs: Int64, after earlier: [Int: Int64] = [:], limits: ReadingLimits = ReadingLimits(),
        _ field: (String) -> String
    ) throws(Problem) -> Reading {
        func number(_ column: Column?) throws(Problem) -> Double? {
            guard let column else { return nil }
            let text = field(column.name)
            if text.isEmpty, column.terms.count > 1 {
                var sum = 0.0
                for term in column.terms { sum += try needed(term) }
                return sum
            }
            if text.isEmpty { return nil }
            // Swift reads 0x10, too.
            guard let value = Double(text), value.isFinite, !text.contains(where: { "xX".contains($0) }) else {
                throw Problem(description: "\(column.name) is no number: \"\(text.prefix(40))\"")
            }
            return value / column.divisor
        }
        func needed(_ column: Column?) throws(Problem) -> Double {
            guard let value = try number(column) else {
                throw Problem(description: "\(column?.name ?? "a column") is missing")
            }
            return value
        }
        let place: Double
        if let floor { place = Double(floor) } else { place = try needed(floorColumn) }
        guard let piano = Int(exactly: place) else { throw Problem(description: "\(place) is no floor") }
        let kw = power == nil ? 0 : try needed(power)
        guard let volt = try number(voltage) ?? nominalVoltage else {
            throw Problem(description: "there is no voltage: give --nominal-voltage, as in 230")
        }
        let shown = shownTime(field)
        let isMissing = shown.allSatisfy { $0 == " " }
        if isMissing, !isTimeOptional {
            throw Problem(description: "\(time?.name ?? "the time") is missing: name its column with --time")
        }
        let derived = volt > 0 ? kw * 1_000 / volt : 0
        let amp = try number(current) ?? derived
        var kwh = 0.0
        do throws(Problem) { if energy != nil { kwh = try needed(energy) } } catch {
            // An overload must not be lost with the register.
            guard power != nil, !showsUsage else { throw error }
            kwh = Self.unknownRegister
        }
        let reading = Reading(
            piano: piano, kwh: kwh, kw: kw, amp: amp, volt: volt,
            // Several that come together were made one after the other.
            timestampMs: isMissing ? max(nowMs, (earlier[piano] ?? 0) + 1) : try moment(shown, after: earlier[piano]))
        if showsUsage, reading.hasRegisterError {
            throw Problem(description: "expected a usage of 0 kWh or more, found \(kwh)")
        }
        let problems = reading.problems(nowMs: nowMs, limits: limits)
        guard problems.isEmpty else {
            throw Problem(description: problems.map(\.description).joined(separator: "; "))
        }
        return reading
    }

    /// The reading in a row of a table.
    package func reading(
        _ row: CSVTable.Row, of table: CSVTable, nowMs: Int64, after earlier: [Int: Int64],
        limits: ReadingLimits = ReadingLimits()
    ) throws(Problem) -> Reading {
        if let problem = row.problem { throw Problem(description: problem) }
        let timeColumns = timeColumns
        return try reading(nowMs: nowMs, after: earlier, limits: limits) { name in
            guard let column = table.names.firstIndex(of: name) else { return "" }
            // A time of digits alone is no number.
            guard !timeColumns.contains(name) else { return String(row[column]) }
            return row.number(column).map { "\($0)" } ?? String(row[column])
        }
    }

    private func shownTime(_ field: (String) -> String) -> String { timeColumns.map(field).joined(separator: " ") }

    /// The time that the fields of a line have, ms since 1970, also where they are no reading; nil when there is none.
    package func timeMs(_ field: (String) -> String) -> Int64? { try? moment(shownTime(field), after: nil) }

    /// A time in RFC 3339, in seconds or milliseconds since 1970, or as the clocks of the zone show it.
    private func moment(_ text: String, after earlierMs: Int64?) throws(Problem) -> Int64 {
        if let timeUnitMs {
            guard
                let moment = UInt64(text).flatMap({ $0 < 1 << 50 ? Int64($0) * timeUnitMs : nil })
                    ?? EnergyTime.milliseconds(text)
            else {
                throw Problem(
                    description: "expected an RFC 3339 time or milliseconds since 1970, found \"\(text.prefix(40))\"")
            }
            return moment
        }
        if let moment = EnergyTime.milliseconds(text) ?? EnergyTime.milliseconds(Self.withSeconds(Self.withColon(text)))
        {
            return moment
        }
        // Eight digits and twelve are dates without marks: as seconds or milliseconds they would be in the 20th century.
        let isCompact = [8, 12, 14].contains(text.count) && text.allSatisfy(\.isNumber)
        if !isCompact, let number = Double(text), number > 0, number < 1e15 {
            return Int64(number < 1e11 ? number * 1_000 : number)
        }
        guard var localMs = ClockText.milliseconds(text, isMonthFirst: isMonthFirst) else {
            if ClockText.milliseconds(text, isMonthFirst: !isMonthFirst) != nil {
                throw Problem(
                    description: isMonthFirst
                        ? "\"\(text)\" has the day first: leave out --month-first"
                        : "\"\(text)\" has the month first: give --month-first", isOfWholeFile: true)
            }
            throw Problem(
                description:
                    "\"\(text.prefix(40))\" is no time: expected RFC 3339, seconds since 1970, yyyy-mm-dd hh:mm, dd/mm/yyyy hh:mm or yyyymmddhhmm"
            )
        }
        // Some end a day with 00:00 of the same date.
        let backMs = earlierMs.map { zone.localMs(atMs: $0) - localMs } ?? 0
        if localMs % CivilTime.dayMs == 0, (22 * 3_600_000..<CivilTime.dayMs).contains(backMs) {
            localMs += CivilTime.dayMs
        }
        guard let moment = zone.moment(localMs: localMs, after: earlierMs) else {
            throw Problem(description: "clocks skipped \(text) in \(zone.name)")
        }
        return moment
    }

    /// Seconds that are left out, as in `2026-11-01T00:00Z`, are 0.
    private static func withSeconds(_ text: String) -> String {
        // The time of day begins behind the date and a letter or space.
        let time = text.dropFirst(11)
        guard let offset = time.firstIndex(where: { "Zz+-".contains($0) }), time[..<offset].count == 5 else {
            return text
        }
        return text[..<offset] + ":00" + text[offset...]
    }

    /// `+0200` at the end, as ISO 8601 allows, as RFC 3339 has it: `+02:00`.
    private static func withColon(_ text: String) -> String {
        let offset = text.suffix(5)
        guard offset.count == 5, "+-".contains(offset.first ?? " "), offset.dropFirst().allSatisfy(\.isNumber) else {
            return text
        }
        return text.dropLast(2) + ":" + text.suffix(2)
    }

    /// A line of JSON.
    package static func document(_ bytes: [UInt8]) throws(Problem) -> JSONValue {
        do { return try JSONValue(parsing: bytes) } catch { throw Problem(description: "is no JSON: \(error)") }
    }

    /// The text of a JSON document's member, which may lie deeper: `energy.total`, or `power.0` in an array. Numbers are as they are
    /// written.
    package static func text(_ path: String, in document: JSONValue) -> String {
        let members: [(name: String, value: JSONValue)]
        switch document {
        case .object(let object): members = object.members.map { ($0.name.lowercased(), $0.value) }
        case .array(let elements): members = elements.enumerated().map { (String($0), $1) }
        default: return ""
        }
        for (name, value) in members {
            if name == path {
                switch value {
                case .string(let string): return string
                case .number(let number): return number.text
                case .array: return "an array: name its first element with .0"
                default: return ""
                }
            }
            guard path.hasPrefix(name + ".") else { continue }
            let deeper = text(String(path.dropFirst(name.count + 1)), in: value)
            if !deeper.isEmpty { return deeper }
        }
        return ""
    }
}

extension Reading {
    /// Sets the power of a meter that does not show it, and the current that belongs to it where there is none.
    mutating func fill(kw: Double) {
        self.kw = kw
        if amp == 0, let volt, volt > 0 { amp = kw * 1_000 / volt }
    }
}
