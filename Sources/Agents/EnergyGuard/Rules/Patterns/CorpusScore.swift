import Glibc

/// The score of the Numenta Anomaly Benchmark, version 1.1 (A. Lavin and S. Ahmad, *Evaluating real-time anomaly detection
/// algorithms*, ICMLA 2015): early detections within labelled windows earn, false ones and windows without any cost.
package struct CorpusScore: Equatable, Sendable {
    /// What errors cost.
    package struct Profile: Equatable, Sendable {
        /// The profile's name in the benchmark.
        package var name: String
        /// Cost of a false row.
        package var falsePositive: Double
        /// Cost of a window without a detection.
        package var falseNegative: Double

        /// The profile by which detectors are compared.
        package static let standard = Profile(name: "standard", falsePositive: 0.11, falseNegative: 1)

        /// The three profiles of the benchmark.
        package static let all = [
            standard,
            Profile(name: "reward_low_FP_rate", falsePositive: 0.22, falseNegative: 1),
            Profile(name: "reward_low_FN_rate", falsePositive: 0.11, falseNegative: 2),
        ]
    }

    /// What errors cost.
    package let profile: Profile
    /// The sum over all files, before it is normalised.
    package private(set) var points = 0.0
    private var windows = 0

    /// A score of nothing yet.
    package init(_ profile: Profile) { self.profile = profile }

    /// The rows at the beginning of a file that are not scored.
    package static func probation(rows: Int) -> Int { min(rows * 15 / 100, 750) }

    /// Takes in a file of so many rows with its labelled windows, as ranges of rows in their order, and the rows that were
    /// detected. Gives what the file adds.
    @discardableResult
    package mutating func add(rows: Int, windows labelled: [ClosedRange<Int>], detected: [Int]) -> Double {
        let scored = detected.filter { $0 >= Self.probation(rows: rows) }
        var points = 0.0
        for window in labelled {
            let width = Double(window.count)
            let best = scored.filter(window.contains).map { row in
                Self.weight(-Double(window.upperBound - row + 1) / width) / Self.weight(-1)
            }.max()
            points += best ?? -profile.falseNegative
        }
        for row in scored where !labelled.contains(where: { $0.contains(row) }) {
            // Just behind a window a detection costs less.
            let before = labelled.last { $0.upperBound < row }
            points +=
                profile.falsePositive
                * (before.map { Self.weight(Double(row - $0.upperBound) / Double(max(1, $0.count - 1))) } ?? -1)
        }
        self.points += points
        windows += labelled.count
        return points
    }

    /// The score of all files: 100 for everything found at once and nothing else, 0 for a detector that never speaks. Nil without a
    /// labelled window.
    package var normalised: Double? {
        let most = Double(windows) * (1 + profile.falseNegative)
        return windows == 0 ? nil : 100 * (points + Double(windows) * profile.falseNegative) / most
    }

    private static func weight(_ place: Double) -> Double { place > 3 ? -1 : 2 / (1 + exp(5 * place)) - 1 }
}
