import Histogram
import Synchronization

/// What the workers of one run have measured.
struct BenchTally: Sendable {
    /// Operations that were answered well.
    var operations: UInt64 = 0
    /// Things that these operations carried (records).
    var items: UInt64 = 0
    /// Operations that failed, by reason.
    var errors: [String: UInt64] = [:]
    /// What the first failure of each reason said.
    var examples: [String: String] = [:]
    /// Their times, in nanoseconds, from a tenth of a microsecond to two minutes, to three digits.
    var latencies = Histogram<UInt64>(
        lowestDiscernibleValue: 100, highestTrackableValue: BenchTally.latencyNsMax,
        numberOfSignificantValueDigits: .three)

    /// The longest time that is measured exactly, in nanoseconds: far above the longest timeout of an operation.
    static let latencyNsMax: UInt64 = 120_000_000_000

    /// Operations that failed.
    var failed: UInt64 { errors.values.reduce(0, +) }

}

/// Collects what the workers of a run measure.
final class LatencyRecorder: Sendable {
    private let tally = Mutex(BenchTally())

    /// Counts an operation that was answered.
    func record(latencyNs: UInt64, items: Int) {
        tally.withLock { tally in
            tally.operations += 1
            tally.items += UInt64(items)
            tally.latencies.record(min(max(latencyNs, 1), BenchTally.latencyNsMax))
        }
    }

    /// Counts an operation that failed.
    func record(error reason: String, detail: String) {
        tally.withLock { tally in
            tally.errors[reason, default: 0] += 1
            if tally.examples[reason] == nil { tally.examples[reason] = detail }
        }
    }

    /// How many operations were answered so far.
    var operations: UInt64 { tally.withLock { $0.operations } }

    /// Everything so far.
    var total: BenchTally { tally.withLock { $0 } }
}

extension Histogram<UInt64> {
    /// The time in microseconds, to a tenth, below which so many per cent of the nanoseconds lie; 0 of none.
    func microseconds(atPercentile percentile: Double) -> Double {
        totalCount == 0 ? 0 : (Double(valueAtPercentile(percentile)) / 100).rounded() / 10
    }
}
