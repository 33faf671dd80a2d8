import EnergyGuardRules
import Wire

/// A recurrence rule of iCalendar (RFC 5545, section 3.3.10) that yields whole days. Days count from 1970-01-01.
struct Recurrence {
    private enum Frequency: String {
        case yearly = "YEARLY"
        case monthly = "MONTHLY"
        case weekly = "WEEKLY"
        case daily = "DAILY"
    }

    private static let weekdayNames = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"]

    private let line: Int
    private let frequency: Frequency
    private var interval = 1
    private var count = Int.max
    private var months: [Int] = []
    /// Positive numbers count from the start of their period, and negative ones from its end.
    private var monthDays: [Int] = []
    private var yearDays: [Int] = []
    private var positions: [Int] = []
    private var weekdays: [(weekday: Int, ordinal: Int?)] = []
    private var weekStart = 0
    /// The value of `UNTIL`, whose meaning depends on the event's time zone.
    private(set) var until: String?

    /// Parses the value of an `RRULE`, and refuses by name every part that it does not evaluate.
    init(_ text: String, line: Int) throws(CalendarError) {
        self.line = line
        let parts = text.uppercased().split(separator: ";").map { $0.split(separator: "=", maxSplits: 1) }
        let stated = parts.first { $0.first == "FREQ" }?.last ?? ""
        guard let frequency = Frequency(rawValue: String(stated)) else {
            throw CalendarError(
                line: line, "FREQ must be YEARLY, MONTHLY, WEEKLY or DAILY, found \(CalendarError.quoted(stated))")
        }
        self.frequency = frequency
        for part in parts { try read(name: part.first ?? "", value: part.dropFirst().first ?? "") }
        guard [.yearly, .monthly].contains(frequency) || weekdays.allSatisfy({ $0.ordinal == nil }) else {
            throw CalendarError(line: line, "a numbered BYDAY needs FREQ=MONTHLY or FREQ=YEARLY")
        }
    }

    private mutating func read(name: Substring, value: Substring) throws(CalendarError) {
        let invalid = CalendarError(
            line: line, "\(name.prefix(20)) of the recurrence rule cannot be \(CalendarError.quoted(value))")
        func numbers(_ range: ClosedRange<Int>) throws(CalendarError) -> [Int] {
            let items = value.split(separator: ",", omittingEmptySubsequences: false)
            let numbers = items.compactMap { Int($0) }.filter { $0 != 0 && range.contains($0) }
            guard numbers.count == items.count else { throw invalid }
            return Set(numbers).sorted()
        }
        switch name {
        case "FREQ": break
        case "INTERVAL": interval = try numbers(1...10_000)[0]
        case "COUNT": count = try numbers(1...1_000_000)[0]
        case "UNTIL": until = String(value)
        case "BYMONTH": months = try numbers(1...12)
        case "BYMONTHDAY": monthDays = try numbers(-31...31)
        case "BYYEARDAY": yearDays = try numbers(-366...366)
        case "BYSETPOS": positions = try numbers(-366...366)
        case "WKST":
            guard let weekday = Self.weekdayNames.firstIndex(of: String(value)) else { throw invalid }
            weekStart = weekday
        case "BYDAY":
            for item in Set(value.split(separator: ",", omittingEmptySubsequences: false)) {
                let ordinal = Int(item.dropLast(2))
                guard let weekday = Self.weekdayNames.firstIndex(of: String(item.suffix(2))), item.count <= 5,
                    item.count == 2 || (1...53).contains(abs(ordinal ?? 0))
                else { throw invalid }
                weekdays.append((weekday, ordinal))
            }
        case "RSCALE" where value == "GREGORIAN": break
        default:
            throw CalendarError(
                line: line,
                "\(CalendarError.quoted(name)) in a recurrence rule is not supported; list the dates instead")
        }
    }

    /// The days on which an event begins, from its first one through `last`. Each comparison of a day takes one from `budget`.
    func days(from start: Int64, through last: Int64, budget: inout Int) throws(CalendarError) -> [Int64] {
        let rule = completed(by: start)
        let cost = 1 + (rule.weekdays.count + rule.monthDays.count + rule.yearDays.count + positions.count) / 8
        var days = [start]
        for period in stride(from: 0, to: Int.max, by: interval) {
            guard days.count < count, let ranges = rule.ranges(ofPeriod: period, start: start),
                ranges[0].lowerBound <= last
            else { break }
            budget -= ranges.reduce(0) { $0 + $1.count } * cost
            guard budget >= 0 else { throw CalendarError(line: line, "the file has too many recurring events") }
            let found = ranges.joined().filter(rule.matches)
            let selected = found.indices.filter { Self.selects(positions, $0, of: found.count) }.map { found[$0] }
            days += selected.filter { $0 > start && $0 <= last }
        }
        return Array(days.prefix(count))
    }

    /// The rule with the parts that it leaves to the event's first day.
    private func completed(by start: Int64) -> Recurrence {
        guard weekdays.isEmpty, monthDays.isEmpty, yearDays.isEmpty else { return self }
        var rule = self
        let date = CivilTime.date(day: start)
        switch frequency {
        case .yearly: (rule.months, rule.monthDays) = (months.isEmpty ? [date.month] : months, [date.day])
        case .monthly: rule.monthDays = [date.day]
        case .weekly: rule.weekdays = [(Self.weekday(start), nil)]
        case .daily: break
        }
        return rule
    }

    /// The days of the year, month, week or day that comes `period` after that of `start`; nil beyond the calendar.
    private func ranges(ofPeriod period: Int, start: Int64) -> [Range<Int64>]? {
        let date = CivilTime.date(day: start)
        switch frequency {
        case .yearly:
            let ranges = (months.isEmpty ? Array(1...12) : months).compactMap {
                Self.days(date.year + period, month: $0)
            }
            return ranges.isEmpty ? nil : ranges
        case .monthly:
            return Self.days(date.year, month: date.month + period).map { [$0] }
        case .weekly:
            let first = start - Int64((Self.weekday(start) - weekStart + 7) % 7 - 7 * period)
            return [first..<first + 7]
        case .daily:
            return [start + Int64(period)..<start + Int64(period) + 1]
        }
    }

    private func matches(_ day: Int64) -> Bool {
        let date = CivilTime.date(day: day)
        guard months.isEmpty || months.contains(date.month), let month = Self.days(date.year, month: date.month),
            Self.selects(monthDays, date.day - 1, of: month.count),
            let year = Self.days(date.year, month: 1, count: 12),
            Self.selects(yearDays, Int(day - year.lowerBound), of: year.count)
        else { return false }
        let scope = frequency == .monthly || !months.isEmpty ? month : year
        let ordinals = [Int(day - scope.lowerBound) / 7 + 1, -Int(scope.upperBound - 1 - day) / 7 - 1]
        return weekdays.isEmpty
            || weekdays.contains { $0.weekday == Self.weekday(day) && $0.ordinal.map(ordinals.contains) != false }
    }

    /// Whether a list is empty or names a position, counted from 0, from either end.
    private static func selects(_ list: [Int], _ position: Int, of count: Int) -> Bool {
        list.isEmpty || list.contains(position + 1) || list.contains(position - count)
    }

    /// The days of `count` months. A month beyond 12 lies in a later year.
    private static func days(_ year: Int, month: Int, count: Int = 1) -> Range<Int64>? {
        func first(_ month: Int) -> Int64? {
            CivilTime.days(year: year + (month - 1) / 12, month: (month - 1) % 12 + 1, day: 1)
        }
        guard let start = first(month), let end = first(month + count) else { return nil }
        return start..<end
    }

    private static func weekday(_ day: Int64) -> Int {
        CivilTime.weekdayAndHour(localMs: day * CivilTime.dayMs).weekday
    }
}
