import EnergyGuardRules
import Wire

/// A `VEVENT`, read as the whole days that it covers. Times with a `TZID` count as the building's local times.
struct CalendarEvent {
    /// A date, or a date and time.
    private struct Stamp {
        /// Milliseconds since 1970 as if the written clock showed UTC.
        let writtenMs: Int64
        let hasTime: Bool
        let isUTC: Bool

        var isMidnight: Bool { writtenMs.isMultiple(of: CivilTime.dayMs) }
    }

    /// An event that ends at 23:59 covers its last day.
    private static let endToleranceMs: Int64 = 60_000

    let line: Int
    private let properties: [ICalendar.Property]

    init(_ properties: [ICalendar.Property], line: Int) { (self.properties, self.line) = (properties, line) }

    var uid: String { self["UID"]?.value ?? "" }
    var isCancelled: Bool { self["STATUS"]?.value.uppercased() == "CANCELLED" }
    /// Whether it moves or cancels one occurrence of the event with the same ``uid``.
    var isReplacement: Bool { self["RECURRENCE-ID"] != nil }

    /// The summary without its escapes.
    var name: String {
        var (name, isEscaped) = ("", false)
        for character in self["SUMMARY"]?.value ?? "" {
            if isEscaped || character != "\\" { name.append(isEscaped && "nN".contains(character) ? " " : character) }
            isEscaped = !isEscaped && character == "\\"
        }
        return name
    }

    private subscript(name: String) -> ICalendar.Property? { properties.first { $0.name == name } }

    /// The day of the occurrence that this event replaces.
    func replacedDay(zone: CivilZone?) throws(CalendarError) -> Int64? {
        guard let property = self["RECURRENCE-ID"] else { return nil }
        guard !property.parameters.contains(where: { $0.hasPrefix("RANGE=") }) else {
            throw CalendarError(line: property.line, "RANGE of a RECURRENCE-ID is not supported")
        }
        return try days(of: property, zone: zone).first
    }

    /// The whole days of one occurrence, counted from the day on which it begins; nil if it covers none.
    func wholeDays(zone: CivilZone?) throws(CalendarError) -> ClosedRange<Int64>? {
        let (start, end) = try bounds()
        guard end.writtenMs >= start.writtenMs else {
            throw CalendarError(line: line, "the event ends before it begins")
        }
        let isAllDay = !start.hasTime || self["X-MICROSOFT-CDO-ALLDAYEVENT"]?.value.uppercased() == "TRUE"
        if start.isMidnight, end.writtenMs == start.writtenMs { return 0...0 }
        // A day on which clocks change has 23 hours.
        if zone == nil, start.isUTC, !start.isMidnight, end.writtenMs - start.writtenMs >= 22 * 3_600_000 {
            throw CalendarError(line: line, "the event's times are in UTC; give the building's zone with --time-zone")
        }
        let (startMs, endMs) = (localMs(start, zone), localMs(end, zone))
        let day = CivilTime.floorDivide(startMs, CivilTime.dayMs)
        let first: Int64 = isAllDay || startMs == day * CivilTime.dayMs ? 0 : 1
        let last = CivilTime.floorDivide(endMs + Self.endToleranceMs, CivilTime.dayMs) - 1 - day
        return first <= last ? first...last : isAllDay ? 0...0 : nil
    }

    /// The days on which its occurrences begin.
    func startDays(zone: CivilZone?, budget: inout Int) throws(CalendarError) -> [Int64] {
        let startMs = localMs(try bounds().start, zone)
        let start = CivilTime.floorDivide(startMs, CivilTime.dayMs)
        var (included, excluded) = ([start], Set<Int64>())
        for property in properties {
            switch property.name {
            case "RRULE":
                let rule = try Recurrence(property.value, line: property.line)
                var last = HolidayCalendar.days.upperBound
                if let until = rule.until {
                    let stamp = try Self.stamp(until[...], of: property)
                    // With a time of day, UNTIL is compared with the start of each occurrence.
                    let clockMs = stamp.hasTime ? startMs - start * CivilTime.dayMs : 0
                    last = min(last, CivilTime.floorDivide(untilMs(stamp, zone) - clockMs, CivilTime.dayMs))
                }
                included += try rule.days(from: start, through: last, budget: &budget).dropFirst()
            case "RDATE": included += try days(of: property, zone: zone)
            case "EXDATE": excluded.formUnion(try days(of: property, zone: zone))
            case "EXRULE": throw CalendarError(line: property.line, "EXRULE is not supported; use EXDATE")
            default: break
            }
        }
        return included.filter { !excluded.contains($0) }
    }

    private func bounds() throws(CalendarError) -> (start: Stamp, end: Stamp) {
        guard let first = self["DTSTART"] else { throw CalendarError(line: line, "the event has no DTSTART") }
        let start = try Self.stamp(first.value[...], of: first)
        if let last = self["DTEND"] { return (start, try Self.stamp(last.value[...], of: last)) }
        guard let duration = self["DURATION"] else { return (start, start) }
        let endMs = start.writtenMs + (try Self.milliseconds(of: duration))
        return (start, Stamp(writtenMs: endMs, hasTime: start.hasTime, isUTC: start.isUTC))
    }

    /// Many feeds write a whole day as midnight to midnight in UTC, whatever the country. Such an event keeps its written times.
    private func localMs(_ stamp: Stamp, _ zone: CivilZone?) -> Int64 {
        guard stamp.isUTC, let zone, let start = try? bounds().start, !(start.isUTC && start.isMidnight) else {
            return stamp.writtenMs
        }
        return zone.localMs(atMs: stamp.writtenMs)
    }

    /// `UNTIL` of an event with a `TZID` is the start of the last occurrence in UTC. Half a day covers the offset of an unknown zone.
    private func untilMs(_ stamp: Stamp, _ zone: CivilZone?) -> Int64 {
        guard stamp.isUTC, let start = try? bounds().start, !start.isUTC else { return localMs(stamp, zone) }
        let isEndOfDay = (stamp.writtenMs + 1_000).isMultiple(of: CivilTime.dayMs)
        if !start.hasTime, stamp.isMidnight || isEndOfDay { return stamp.writtenMs }
        return zone?.localMs(atMs: stamp.writtenMs) ?? stamp.writtenMs + CivilTime.dayMs / 2
    }

    private func days(of property: ICalendar.Property, zone: CivilZone?) throws(CalendarError) -> [Int64] {
        guard !property.parameters.contains("VALUE=PERIOD") else {
            throw CalendarError(line: property.line, "VALUE=PERIOD is not supported; write each period as an event")
        }
        return try property.value.split(separator: ",").map { text throws(CalendarError) in
            CivilTime.floorDivide(localMs(try Self.stamp(text, of: property), zone), CivilTime.dayMs)
        }
    }

    /// Reads `20261225`, `20261225T080000` or `20261225T080000Z`.
    private static func stamp(_ text: Substring, of property: ICalendar.Property) throws(CalendarError) -> Stamp {
        let isUTC = text.last == "Z"
        let parts = text.dropLast(isUTC ? 1 : 0).split(separator: "T", omittingEmptySubsequences: false)
        guard [[8], [8, 6]].contains(parts.map(\.count)), parts.joined().allSatisfy(\.isNumber),
            let date = Int(parts[0]),
            let time = parts.count == 2 ? Int(parts[1]) : 0,
            let writtenMs = CivilTime.milliseconds(
                year: date / 10_000, month: date / 100 % 100, day: date % 100, hour: time / 10_000,
                minute: time / 100 % 100, second: time % 100)
        else {
            throw CalendarError(
                line: property.line,
                "\(property.name) needs a date such as 20261225, found \(CalendarError.quoted(text))")
        }
        return Stamp(writtenMs: writtenMs, hasTime: parts.count == 2, isUTC: isUTC && parts.count == 2)
    }

    /// Reads `P1D`, `P2W` or `P1DT12H30M`.
    private static func milliseconds(of duration: ICalendar.Property) throws(CalendarError) -> Int64 {
        let invalid = CalendarError(
            line: duration.line, "DURATION needs a value such as P1D, found \(CalendarError.quoted(duration.value))")
        var rest = duration.value.uppercased().drop { $0 == "+" }
        guard rest.popFirst() == "P", !rest.isEmpty, rest.count <= 40 else { throw invalid }
        var (seconds, units): (Int64, [Character: Int64]) = (0, ["W": 604_800, "D": 86_400])
        while !rest.isEmpty {
            if rest.first == "T" { (rest, units) = (rest.dropFirst(), ["H": 3_600, "M": 60, "S": 1]) }
            let digits = rest.prefix(while: \.isNumber)
            rest = rest.dropFirst(digits.count)
            guard let number = UInt32(digits), let unit = rest.popFirst().flatMap({ units[$0] }) else { throw invalid }
            seconds += Int64(number) * unit
        }
        guard seconds < 1 << 32 else { throw invalid }
        return seconds * 1_000
    }
}
