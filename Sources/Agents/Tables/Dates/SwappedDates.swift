import Wire

/// Notices that a program has swapped day and month in every date where it could, which are the first twelve days of each month.
///
/// Such rows leap through the year as they are written, and follow each other once those dates are swapped back.
struct SwappedDates: Sendable {
    /// Dates that are at most a week apart follow each other.
    private static let stepDaysMax: Int64 = 7
    private static let stepsMin = 3
    private static let followingShareMin = 0.8

    private var previous: (written: Int64, swapped: Int64?)?
    private var steps = 0
    private var followingAsWritten = 0
    private var followingIfSwapped = 0
    /// Whether a swapped date adjoins one that cannot be swapped. Monthly values never do, although they too follow when swapped.
    private var hasSeam = false
    private var firstLeap: DateEvidence.Example?

    /// A date that leaps because of a swap; nil unless the column seems swapped.
    var example: DateEvidence.Example? {
        let isInOrderIfSwapped = Double(followingIfSwapped) >= Self.followingShareMin * Double(steps)
        let isSwapped =
            steps >= Self.stepsMin && hasSeam && isInOrderIfSwapped && followingIfSwapped > followingAsWritten
        return isSwapped ? firstLeap : nil
    }

    /// Adds a date, in days since 1970, that differs from the previous row's.
    mutating func add(_ written: Int64?, _ cell: DateEvidence.Example) {
        guard let written else { return }
        let date = CivilTime.date(day: written)
        let swapped = CivilTime.days(year: date.year, month: date.day, day: date.month)
        guard let before = exchange(&previous, with: (written, swapped)) else { return }
        steps += 1
        let followsAsWritten = abs(written - before.written) <= Self.stepDaysMax
        if followsAsWritten { followingAsWritten += 1 }
        guard abs((swapped ?? written) - (before.swapped ?? before.written)) <= Self.stepDaysMax else { return }
        followingIfSwapped += 1
        if (swapped == nil) != (before.swapped == nil) { hasSeam = true }
        if !followsAsWritten { firstLeap = firstLeap ?? cell }
    }
}
