import Wire

/// A date, a time of day or both as they are written, before the order of day and month is known.
///
/// Examples: `2026-11-16T08:15:00+01:00`, `Mo, 16.11.26 08.15`, `11/16/2026 8:15 PM`, `16 nov 2026`, `202611160815`, `2026-11`,
/// `24:00`, and ranges such as `00:00-00:15`.
package struct DateText: Sendable {
    /// Whether the day or the month comes first where the year is last.
    package enum Order: Sendable {
        case dayFirst
        case monthFirst
    }

    /// A calendar date.
    package struct Day: Equatable, Sendable {
        var year: Int
        /// The month and the day, or in a date of open order the first and the second number.
        var numbers: SIMD2<Int>
        /// Whether the date is written in a form that has the day first in some locales, and the month in others.
        package var isOrderOpen = false
        /// Dates with points have the day first in every locale.
        package var hasPoints = false

        /// Days since 1970; nil if there is no such date in this order.
        package func number(_ order: Order) -> Int64? {
            let isSwapped = isOrderOpen && order == .dayFirst
            return CivilTime.days(year: year, month: numbers[isSwapped ? 1 : 0], day: numbers[isSwapped ? 0 : 1])
        }
    }

    /// A date, a time of day, or both.
    package struct Stamp: Sendable {
        package var day: Day?
        /// Milliseconds since midnight, up to 24:00.
        package var clockMs: Int64?
        /// The offset from UTC, if it is written.
        package var offsetSeconds: Int?

        /// Milliseconds since 1970 as if the clock showed UTC; nil without a date that exists in this order.
        package func localMs(_ order: Order) -> Int64? {
            day?.number(order).map { $0 * CivilTime.dayMs + (clockMs ?? 0) }
        }
    }

    package var start: Stamp
    /// The end of a range. `2026-11-16 00:00-01:00` has both an end and an offset, and its column decides.
    package var end: Stamp?

    /// Returns nil for a text that is not a date or a time of day.
    package init?(_ text: String) {
        guard (4...80).contains(text.utf8.count) else { return nil }
        var scanner = DateScanner(text)
        guard let stamp = scanner.stamp() else { return nil }
        (start, end) = (stamp, scanner.offsetAsEnd)
        if scanner.isAtEnd { return }
        let startHasHalfOfDay = scanner.hasHalfOfDay
        guard scanner.skipRangeMark(), let last = scanner.stamp(), scanner.isAtEnd else { return nil }
        end = last
        start.offsetSeconds = start.offsetSeconds ?? last.offsetSeconds
        if startHasHalfOfDay != scanner.hasHalfOfDay, last.day == nil { inferHalfOfDay(ofStart: !startHasHalfOfDay) }
    }

    /// In `2:00 - 4:00 PM` or `9:00 AM - 5:00`, the bare time is the one that makes the range at most twelve hours long.
    private mutating func inferHalfOfDay(ofStart: Bool) {
        let (hourMs, dayMs) = (CivilTime.dayMs / 24, CivilTime.dayMs)
        guard let from = start.clockMs, let to = end?.clockMs, case let bare = ofStart ? from : to,
            (hourMs..<13 * hourMs).contains(bare), !(1...12 * hourMs).contains((to - from + dayMs) % dayMs)
        else { return }
        let other = (bare + 12 * hourMs) % dayMs
        if ofStart { start.clockMs = other } else { end?.clockMs = other }
    }
}
