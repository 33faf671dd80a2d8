package import TimeZones
import Wire

/// The five fields of a crontab line: minute, hour, day of month, month and day of week.
package struct CronExpression: Sendable {
    private struct Field {
        let name: String
        let range: ClosedRange<Int>
        var words = ""

        /// Returns one bit for each value that the text selects.
        func parse(_ text: Substring) throws(ScheduleFault) -> UInt64 {
            var bits: UInt64 = 0
            for item in text.split(separator: ",", omittingEmptySubsequences: false) {
                let parts = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
                guard let step = parts.count == 1 ? 1 : Self.number(parts[1]), (1...range.count).contains(step) else {
                    throw fault("a step from 1 to \(range.count)", item)
                }
                var (first, last) = (range.lowerBound, range.upperBound)
                if parts[0] != "*" {
                    let ends = parts[0].split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
                    first = try value(ends[0])
                    if ends.count == 2 { last = try value(ends[1]) } else if parts.count == 1 { last = first }
                    if first > 0, ends.last == "sun" { last = 7 }
                }
                guard first <= last else { throw fault("an ascending range", item) }
                for value in stride(from: first, through: last, by: step) { bits |= 1 << value }
            }
            return bits
        }

        private func value(_ text: Substring) throws(ScheduleFault) -> Int {
            if let index = words.split(separator: " ").firstIndex(of: text) { return range.lowerBound + index }
            if let number = Self.number(text), range.contains(number) { return number }
            let names = words.isEmpty ? "" : " or \(words.prefix(3)) to \(words.suffix(3))"
            throw fault("\(range.lowerBound) to \(range.upperBound)\(names)", text)
        }

        private static func number(_ text: Substring) -> Int? { text.allSatisfy(\.isNumber) ? Int(text) : nil }

        private func fault(_ expected: String, _ found: Substring) -> ScheduleFault {
            ScheduleFault("cron", "the \(name) must be \(expected), found \(String(found).debugDescription)")
        }
    }

    private static let shorthands: [Substring: String] = [
        "@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
        "@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
    ]
    private static let minuteMs: Int64 = 60_000
    /// A leap day falls on the same weekday again after at most 40 years.
    private static let searchDays: Int64 = 41 * 366

    package let text: String
    private let minutes, hours, days, months, weekdays: UInt64
    /// As in Vixie cron, one of the two day fields suffices unless one begins with `*`.
    private let needsBothDays: Bool

    /// Throws for an expression that is malformed or never fires.
    package init(_ text: String) throws(ScheduleFault) {
        guard text.utf8.count <= WireLimits.nameBytesMax else {
            throw ScheduleFault("cron", "expected at most \(WireLimits.nameBytesMax) bytes, found \(text.utf8.count)")
        }
        self.text = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        let lower = self.text.lowercased()
        let fields = (Self.shorthands[lower[...]] ?? lower).split(separator: " ")
        guard fields.count == 5 else {
            throw ScheduleFault(
                "cron", "expected 5 fields (minute, hour, day of month, month, day of week), found \(fields.count)")
        }
        minutes = try Field(name: "minute", range: 0...59).parse(fields[0])
        hours = try Field(name: "hour", range: 0...23).parse(fields[1])
        days = try Field(name: "day of month", range: 1...31).parse(fields[2])
        months = try Field(name: "month", range: 1...12, words: "jan feb mar apr may jun jul aug sep oct nov dec")
            .parse(fields[3])
        let week = try Field(name: "day of week", range: 0...7, words: "sun mon tue wed thu fri sat").parse(fields[4])
        weekdays = week | week >> 7
        needsBothDays = fields[2].first == "*" || fields[4].first == "*"
        guard (0..<Self.searchDays).contains(where: matches) else {
            throw ScheduleFault("cron", "it never fires, because none of its months has such a day")
        }
    }

    /// The first time after `ms`, both in milliseconds since 1970.
    package func next(after ms: UInt64, in zone: CivilZone) -> UInt64? {
        let startMs = zone.localMs(atMs: Int64(ms))
        let today = CivilTime.floorDivide(startMs, CivilTime.dayMs)
        for day in today..<today + Self.searchDays where matches(day: day) {
            for hour in 0..<Int64(24) where hours >> hour & 1 == 1 {
                let hourMs = day * CivilTime.dayMs + hour * 60 * Self.minuteMs
                guard hourMs + 60 * Self.minuteMs > startMs else { continue }
                for minute in 0..<Int64(60) where minutes >> minute & 1 == 1 {
                    let localMs = hourMs + minute * Self.minuteMs
                    if localMs > startMs, let moment = Self.moment(of: localMs, in: zone), moment > ms {
                        return UInt64(moment)
                    }
                }
            }
        }
        return nil
    }

    /// When the clocks first show this time or a later one. No zone has skipped more than a day.
    private static func moment(of localMs: Int64, in zone: CivilZone) -> Int64? {
        for shown in stride(from: localMs, through: localMs + CivilTime.dayMs, by: Int(minuteMs)) {
            if let first = zone.moments(localMs: shown).first { return first }
        }
        return nil
    }

    private func matches(day: Int64) -> Bool {
        let date = CivilTime.date(day: day)
        // 1970-01-01 was a Thursday.
        let (isDay, isWeekday) = (days >> date.day & 1 == 1, weekdays >> ((day + 4) % 7) & 1 == 1)
        return months >> date.month & 1 == 1 && (needsBothDays ? isDay && isWeekday : isDay || isWeekday)
    }
}

/// Why a schedule is invalid.
package struct ScheduleFault: Error, Hashable, Sendable {
    /// The member of the HTTP document that is wrong.
    package let field: String
    package let detail: String

    /// `detail` says what was expected.
    package init(_ field: String, _ detail: String) { (self.field, self.detail) = (field, detail) }
}
