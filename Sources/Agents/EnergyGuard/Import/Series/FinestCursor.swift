import Tables

/// Reads a series at its finest resolution, so that one long interval does not displace the rows within it.
///
/// Such an interval is a total of those rows, and is left out. If it fills just the place of one row and has a value like its
/// neighbours, only its end is wrong, and is corrected.
struct FinestCursor: Sendable {
    private var cursor: SubtotalFilter
    private var spanningTotals = 0
    private var ahead: SeriesPoint?
    private var previousValue = 0.0
    /// The total whose rows are being read, and their sum so far.
    private var open: (total: SeriesPoint, sum: Double)?
    /// The number of totals that were left out.
    var totals: Int { spanningTotals + cursor.totals }
    /// The line of the first total that differs from the sum of its rows.
    private(set) var unexplainedLine: Int?
    /// The first line whose end was corrected.
    private(set) var shortenedLine: Int?

    init(_ cursor: SeriesCursor) { self.cursor = SubtotalFilter(cursor) }

    mutating func next() throws(FileProblem) -> SeriesPoint? {
        if ahead == nil { ahead = try cursor.next() }
        guard var point = ahead.take() else {
            closeTotal(atMs: .max)
            return nil
        }
        closeTotal(atMs: point.ms)
        while point.lengthSeconds > 0, ahead == nil, let next = try cursor.next() {
            if next.ms == point.ms, next.encloses(point) {
                leaveOut(next)
            } else if !point.encloses(next) {
                ahead = next
            } else if next.ms - point.ms == next.lengthMs,
                abs(point.value) <= 4 * max(abs(next.value), abs(previousValue))
            {
                (point.lengthSeconds, ahead) = (next.lengthSeconds, next)
                shortenedLine = shortenedLine ?? Int(point.line)
            } else {
                leaveOut(point)
                point = next
            }
        }
        open?.sum += point.value
        previousValue = point.value
        return point
    }

    private mutating func leaveOut(_ total: SeriesPoint) {
        spanningTotals += 1
        open = open ?? (total, 0)
    }

    private mutating func closeTotal(atMs ms: Int64) {
        guard let (total, sum) = open, ms >= total.endMs else { return }
        if abs(total.value - sum) > 0.02 * abs(total.value) { unexplainedLine = unexplainedLine ?? Int(total.line) }
        open = nil
    }
}

extension SeriesPoint {
    fileprivate var endMs: Int64 { ms + (lengthMs ?? 0) }

    /// Whether an interval that does not begin earlier lies within this one, and is at most half as long.
    fileprivate func encloses(_ other: Self) -> Bool {
        other.lengthSeconds > 0 && other.lengthSeconds <= lengthSeconds / 2 && other.endMs <= endMs
    }
}
