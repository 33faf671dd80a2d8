import Glibc

/// How rare a deviation is in its own series, from the largest ones seen so far, in constant memory.
///
/// The logarithm of a deviation beyond a high quantile is taken as exponentially distributed (B. M. Hill, *A simple general
/// approach to inference about the tail of a distribution*, Annals of Statistics 3, 1975). Light tails score a small excess
/// high, heavy tails only a large one, so one threshold fits all series. The quantile is followed by stochastic approximation
/// (H. Robbins and S. Monro, 1951).
struct DeviationTail: Equatable, Sendable {
    /// The quantile beyond which the tail begins.
    private static let quantile = 0.98
    /// Deviations before anything is scored.
    private static let learned = 150.0
    /// The least mean excess: a series that repeats itself exactly has none.
    private static let leastExcess = 0.05
    /// An excess counts as at most this many times the mean, so that one anomaly does not hide the next.
    private static let mostExcess = 2.0
    /// Excesses that the mean remembers.
    private static let memory = 50.0

    private var count = 0.0
    /// Logarithm of the quantile, the mean excess over it, and the number of excesses.
    private var threshold = 0.0
    private var excess = 0.0
    private var excesses = 0.0
    /// How far the quantile moves at once.
    private var spread = 0.0
    /// While learning: the three largest logarithms, and the mean of all.
    private var largest = [-100.0, -100.0, -100.0]
    private var mean = 0.0

    /// Takes in a deviation and says how rare it is: the negative decimal logarithm of its probability, 0 for a usual one.
    /// Deviations below `floor` count as that much.
    mutating func score(_ deviation: Double, floor: Double) -> Double {
        let size = log(max(abs(deviation), floor, 1e-9))
        count += 1
        guard count > Self.learned else {
            learn(size)
            return 0
        }
        let over = size - threshold
        let step = spread * max(0.003, 1 / (count * 0.3))
        guard over > 0 else {
            threshold -= step * (1 - Self.quantile)
            return 0
        }
        let score = -log(1 - Self.quantile) + over / max(excess, Self.leastExcess)
        excesses += 1
        excess += (min(over, max(excess, Self.leastExcess) * Self.mostExcess) - excess) / min(excesses, Self.memory)
        threshold += step * Self.quantile
        return score / log(10)
    }

    /// The largest deviation that is usual: the quantile.
    var usual: Double { exp(threshold) }

    private mutating func learn(_ size: Double) {
        mean += (size - mean) / count
        if let place = largest.firstIndex(where: { size > $0 }) {
            largest.insert(size, at: place)
            largest.removeLast()
        }
        guard count == Self.learned else { return }
        // Of 150 values the third largest is the quantile.
        threshold = largest[2]
        excess = max(Self.leastExcess, (largest[0] + largest[1] - 2 * threshold) / 2)
        excesses = 10
        spread = max(0.05, (threshold - mean) * 0.6)
        largest = []
    }
}

extension DeviationTail {
    /// Its numbers, in the order in which they are stored.
    var fields: [Double?] { [count, threshold, excess, excesses, spread, mean] + largest }

    /// Reads ``fields``.
    init(_ fields: inout PackedFields) throws {
        (count, threshold, excess) = (try fields.nextKnown(), try fields.nextKnown(), try fields.nextKnown())
        (excesses, spread, mean) = (try fields.nextKnown(), try fields.nextKnown(), try fields.nextKnown())
        largest = count < Self.learned ? try largest.map { _ in try fields.nextKnown() } : []
    }
}
