import Tables

/// Leaves the totals out of a series whose rows do not state their lengths.
///
/// A total shares its time with another row, or ends the series, and is the sum of the rows between it and a neighbouring total.
struct SubtotalFilter: Sendable {
    private struct Run {
        var count = 0
        var sum = 0.0
        var largest = 0.0

        func adding(_ value: Double) -> Run {
            Run(count: count + 1, sum: sum + value, largest: max(largest, abs(value)))
        }

        /// Rows are rounded, so their sum is close to the total and no more.
        func addsUp(to total: Double, within share: Double = 0.01) -> Bool {
            count > 1 && total != 0 && abs(sum - total) <= share * abs(total)
        }
    }

    private var cursor: SeriesCursor
    private var ahead: SeriesPoint?
    /// The rows since the last time that had two, without and with the row of that time.
    private var runs = (after: Run(), from: Run())
    /// Two values of one time of which neither is a total end the search, which keeps it linear.
    private var hasConflict = false
    private(set) var totals = 0

    init(_ cursor: SeriesCursor) { self.cursor = cursor }

    mutating func next() throws(FileProblem) -> SeriesPoint? {
        if ahead == nil { ahead = try cursor.next() }
        guard let point = ahead.take() else { return nil }
        guard point.lengthSeconds == 0, !hasConflict else { return point }
        ahead = try cursor.next()
        if let other = ahead, other.ms == point.ms { return try resolve(point, other) }
        if ahead == nil, runs.from.sum > 3 * runs.from.largest,
            runs.from.addsUp(to: point.value, within: totals > 0 ? 0.01 : 0.001)
        {
            totals += 1
            return nil
        }
        runs = (runs.after.adding(point.value), runs.from.adding(point.value))
        return point
    }

    private mutating func resolve(_ point: SeriesPoint, _ other: SeriesPoint) throws(FileProblem) -> SeriesPoint {
        let (row, total) = abs(point.value) < abs(other.value) ? (point, other.value) : (other, point.value)
        let before = [runs.from, runs.after.adding(row.value)]
        runs = (Run(), Run().adding(row.value))
        if row.value == total {
            // Without totals so far it is a repeated row, which the caller counts.
            guard totals > 0 else {
                runs.from = Run()
                return point
            }
        } else if !before.contains(where: { $0.addsUp(to: total) }), try !runAhead().addsUp(to: total) {
            hasConflict = true
            return point
        }
        (totals, ahead) = (totals + 1, nil)
        return row
    }

    /// The rows from the present one up to the next time that has two.
    private func runAhead() throws(FileProblem) -> Run {
        var (cursor, run) = (cursor, runs.from)
        var next = try cursor.next()
        while let point = next {
            next = try cursor.next()
            guard next?.ms != point.ms else { break }
            run = run.adding(point.value)
        }
        return run
    }
}
