/// Calendar arithmetic on days and milliseconds since 1970.
///
/// The proleptic Gregorian calendar, with years counted from March so that the leap day is a year's last
/// (the usual era arithmetic of 400 years = 146,097 days).
package enum CivilTime {
    /// A day of 24 hours, ms.
    package static let dayMs: Int64 = 86_400_000

    /// Quotient rounded towards minus infinity.
    package static func floorDivide(_ value: Int64, _ divisor: Int64) -> Int64 {
        let quotient = value / divisor
        return value % divisor < 0 ? quotient - 1 : quotient
    }

    /// Days from 1970-01-01 to the given date, or nil when there is no such date.
    package static func days(year: Int, month: Int, day: Int) -> Int64? {
        guard (1...9999).contains(year), (1...12).contains(month), day >= 1 else { return nil }
        let isLeap = (year % 4 == 0 && year % 100 != 0) || year % 400 == 0
        let length =
            switch month {
            case 2: isLeap ? 29 : 28
            case 4, 6, 9, 11: 30
            default: 31
            }
        guard day <= length else { return nil }
        let marchYear = month > 2 ? year : year - 1
        let marchMonth = (month + 9) % 12
        let dayOfYear = (153 * marchMonth + 2) / 5 + day - 1
        let days = marchYear * 365 + marchYear / 4 - marchYear / 100 + marchYear / 400 + dayOfYear
        return Int64(days - 719_468)
    }

    /// The date of a day, counted from 1970-01-01.
    package static func date(day: Int64) -> (year: Int, month: Int, day: Int) {
        let shifted = day + 719_468
        let era = floorDivide(shifted, 146_097)
        let dayOfEra = shifted - era * 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let marchMonth = (5 * dayOfYear + 2) / 153
        let month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
        return (
            Int(yearOfEra + era * 400) + (month <= 2 ? 1 : 0), Int(month),
            Int(dayOfYear - (153 * marchMonth + 2) / 5 + 1)
        )
    }

    /// A date and time as ms since 1970 as if it were UTC, or nil when there is no such date or time.
    package static func milliseconds(
        year: Int, month: Int, day: Int, hour: Int, minute: Int, second: Int
    ) -> Int64? {
        guard let days = days(year: year, month: month, day: day), (0...23).contains(hour), (0...59).contains(minute),
            (0...59).contains(second)
        else { return nil }
        let seconds = hour * 3_600 + minute * 60 + second
        return days * dayMs + Int64(seconds) * 1_000
    }

    /// Half hour of the week, 0 (Monday 00:00) to 335, of a local time.
    package static func halfHourOfWeek(localMs: Int64) -> Int {
        // 1970-01-01 was a Thursday: its week had begun three days before.
        let sinceMonday = localMs + 3 * dayMs
        return Int((floorDivide(sinceMonday, 1_800_000) % 336 + 336) % 336)
    }

    /// Weekday (0 is Monday) and hour of the day (0 up to 24, with fraction) of a local time.
    package static func weekdayAndHour(localMs local: Int64) -> (weekday: Int, hour: Double) {
        let day = floorDivide(local, dayMs)
        // 1970-01-01 was a Thursday, day 3 of a week that begins on Monday.
        let weekday = Int(((day + 3) % 7 + 7) % 7)
        return (weekday, Double(local - day * dayMs) / 3_600_000)
    }
}
