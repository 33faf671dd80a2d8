/// Count, mean and spread of a series, one value at a time, in constant memory.
///
/// B. P. Welford, *Note on a method for calculating corrected sums of squares and products*, Technometrics 4 (1962):
/// it sums squares of distances from the mean, where the sum of squares less the square of the sum would lose every
/// digit of a voltage that varies by a hundredth of itself.
package struct RunningStatistics: Equatable, Sendable {
    /// Values seen.
    package private(set) var count: Int

    /// Their mean; 0 for none.
    package private(set) var mean: Double

    /// Sum of the squared distances from the mean, never negative.
    package private(set) var squaredDistances: Double

    /// Nothing seen yet.
    package init() {
        count = 0
        mean = 0
        squaredDistances = 0
    }

    /// Goes on from stored numbers; nil when no series has them.
    package init?(count: Int, mean: Double, squaredDistances: Double) {
        guard count >= 0, mean.isFinite, squaredDistances.isFinite, squaredDistances >= 0,
            count > 0 || (mean == 0 && squaredDistances == 0)
        else { return nil }
        self.count = count
        self.mean = mean
        self.squaredDistances = squaredDistances
    }

    /// Takes a value in; it must be finite.
    package mutating func add(_ value: Double) {
        count += 1
        let before = value - mean
        mean += before / Double(count)
        // Both distances have the same sign, so that what is added is not negative, rounding included.
        squaredDistances += max(0, before * (value - mean))
    }

    /// Takes a value in as if it were no further from the mean than four times the spread, once that is known: an outlier that
    /// was alerted of must not become usual at once, and a lasting change does after a while. The spread of the first few is less
    /// certain, and allows twice as much.
    package mutating func addBounded(_ value: Double) {
        let most = (count < 2 * Self.knownFrom ? 8 : 4) * max(standardDeviation, Self.leastSpread * abs(mean))
        guard count >= Self.knownFrom, most > 0 else { return add(value) }
        add(min(max(value, mean - most), mean + most))
    }

    /// Values from which on the spread is known well enough to bound others: as many as a half hour needs to raise alerts.
    private static let knownFrom = 4
    /// The least spread that bounds values, as a share of the mean: a few values may be close together by chance.
    private static let leastSpread = 0.1

    /// Standard deviation of the sample (n − 1 in the denominator), in the values' unit; 0 for fewer than two values.
    package var standardDeviation: Double {
        count < 2 ? 0 : (squaredDistances / Double(count - 1)).squareRoot()
    }
}
