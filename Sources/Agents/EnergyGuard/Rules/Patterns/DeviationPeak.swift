import Glibc

/// Scores a deviation against the largest previous one, which fades over some thousand values.
///
/// ``DeviationTail`` needs many large deviations to know their distribution, and is too tolerant until then. A deviation that is
/// well beyond all of the last few thousand is rare whatever their distribution is.
struct DeviationPeak: Equatable, Sendable {
    /// Deviations before anything is scored.
    private static let learned = 150.0
    /// Values in which the peak fades to 1/e.
    private static let memory = 5_000.0
    /// A deviation of this many times the peak scores ``SeriesModel/rareScore``.
    private static let margin = 1.35

    private var count = 0.0
    private var peak = 0.0
    /// The largest deviations of the last block of values and of the present one.
    private var last = 0.0
    private var present = 0.0

    /// Takes in a deviation and returns its score, 0 below the peak or `floor`. The deviation counts for the peak after one to two
    /// times `delay` values: a mean that rises step by step must not be compared with its own rise.
    mutating func score(_ deviation: Double, floor: Double, delay: Double) -> Double {
        let ratio = abs(deviation) / max(peak, floor, 1e-9)
        count += 1
        present = max(present, abs(deviation))
        if count.truncatingRemainder(dividingBy: delay) == 0 {
            (peak, last, present) = (max(peak * (1 - delay / Self.memory), last), present, 0)
        }
        guard count > Self.learned, ratio > 1 else { return 0 }
        return SeriesModel.rareScore * log(ratio) / log(Self.margin)
    }
}

extension DeviationPeak {
    /// Its numbers, in the order in which they are stored.
    var fields: [Double?] { [count, peak, last, present] }

    /// Reads ``fields``.
    init(_ fields: inout PackedFields) throws {
        (count, peak) = (try fields.nextKnown(), try fields.nextKnown())
        (last, present) = (try fields.nextKnown(), try fields.nextKnown())
    }
}
