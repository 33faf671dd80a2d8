/// The times at which a no-fly area is active, as ED-269 and ED-318 publish them. All times are Unix milliseconds.
package struct Validity: Sendable, Hashable {
    /// A stretch of time that includes its start and excludes its end.
    package struct Period: Sendable, Hashable {
        /// Nil: it has no start.
        package var startMs: Int64?
        /// Nil: it has no end.
        package var endMs: Int64?
        /// The hours within the period at which the area is active. Empty: all of them.
        package var schedule: [DailyWindow]

        package init(startMs: Int64? = nil, endMs: Int64? = nil, schedule: [DailyWindow] = []) {
            self.startMs = startMs
            self.endMs = endMs
            self.schedule = schedule
        }
    }

    /// Hours that repeat daily or weekly. A window whose end is not after its start runs past midnight.
    package struct DailyWindow: Sendable, Hashable {
        /// The days on which it starts, from 1 for Monday to 7 for Sunday. Empty: every day.
        package var weekdays: [Int]
        /// Seconds after local midnight.
        package var startSecond: Int
        /// Seconds after local midnight.
        package var endSecond: Int
        /// Local time minus UTC.
        package var utcOffsetSeconds: Int

        package init(weekdays: [Int] = [], startSecond: Int, endSecond: Int, utcOffsetSeconds: Int = 0) {
            self.weekdays = weekdays
            self.startSecond = startSecond
            self.endSecond = endSecond
            self.utcOffsetSeconds = utcOffsetSeconds
        }
    }

    fileprivate static let dayMs: Int64 = 86_400_000
    /// The year 3000. A later end counts as none, which also keeps sums of times in range.
    fileprivate static let foreverMs: Int64 = 32_503_680_000_000

    /// The area is active during any of these. Empty: always.
    package var periods: [Period]

    package init(periods: [Period] = []) {
        self.periods = periods
    }

    /// Follows the published times, without the lead time.
    package func isActive(atMs: Int64) -> Bool { nextActive(fromMs: atMs) == atMs }

    /// The first active moment at or after `fromMs`; nil once the area has expired.
    package func nextActive(fromMs: Int64) -> Int64? {
        periods.isEmpty ? fromMs : spans(fromMs: fromMs).map(\.lowerBound).min()
    }

    /// The first moment at or after `fromMs` from which the area stays inactive for more than `leadMs`; nil if there is none.
    package func nextInactive(fromMs: Int64, leadMs: Int64 = 0) -> Int64? {
        guard !periods.isEmpty else { return nil }
        var (time, since) = (fromMs, fromMs)
        while let end = spans(fromMs: time).filter({ $0.lowerBound <= time + leadMs }).map(\.upperBound).max() {
            guard end < Self.foreverMs else { return nil }
            time = end
            guard time - since > 8 * Self.dayMs else { continue }
            // Schedules repeat weekly, so a week without a gap means that there is none until a period ends.
            guard let next = periods.compactMap(\.endMs).filter({ $0 > since }).min(), next < Self.foreverMs else {
                return nil
            }
            time = max(time, next)
            since = time
        }
        return time
    }

    /// Whether the area, once it has begun, is active without a break and without an end.
    var isEndless: Bool {
        periods.isEmpty || periods.contains { $0.endMs ?? .max >= Self.foreverMs && $0.schedule.isEmpty }
    }

    var problem: String? {
        for period in periods {
            if let start = period.startMs, let end = period.endMs, end <= start {
                return "its period of validity does not end after it starts"
            }
            if !period.schedule.allSatisfy(\.isValid) {
                return "its schedule has a weekday, a time of day or a UTC offset that does not exist"
            }
        }
        return nil
    }

    /// The current or next active stretch of each period and window, cut off before `fromMs`.
    private func spans(fromMs: Int64) -> [Range<Int64>] {
        periods.flatMap { period -> [Range<Int64>] in
            let start = min(max(fromMs, period.startMs ?? fromMs), Self.foreverMs)
            let end = min(period.endMs ?? Self.foreverMs, Self.foreverMs)
            guard start < end else { return [] }
            guard !period.schedule.isEmpty else { return [start..<end] }
            return period.schedule.map { $0.span(endingAfter: start).clamped(to: start..<end) }.filter { !$0.isEmpty }
        }
    }
}

extension Validity.DailyWindow {
    fileprivate var isValid: Bool {
        weekdays.allSatisfy((1...7).contains) && [startSecond, endSecond].allSatisfy((0...86_400).contains)
            && (-86_400...86_400).contains(utcOffsetSeconds)
    }

    /// The first occurrence that ends after a moment. An invalid window is always active.
    fileprivate func span(endingAfter timeMs: Int64) -> Range<Int64> {
        guard isValid else { return timeMs..<Validity.foreverMs }
        let offsetMs = Int64(utcOffsetSeconds) * 1_000
        let lengthMs = Int64(endSecond - startSecond) * 1_000 + (endSecond > startSecond ? 0 : Validity.dayMs)
        var day = (timeMs + offsetMs) / Validity.dayMs - 2
        while true {
            let start = day * Validity.dayMs + Int64(startSecond) * 1_000 - offsetMs
            // Day 0, the first of January 1970, was a Thursday.
            let weekday = Int((day % 7 + 10) % 7) + 1
            if start + lengthMs > timeMs, weekdays.isEmpty || weekdays.contains(weekday) {
                return start..<start + lengthMs
            }
            day += 1
        }
    }
}
