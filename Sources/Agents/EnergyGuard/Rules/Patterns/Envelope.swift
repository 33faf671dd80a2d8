/// The lowest and highest values of a quantity. Both fade towards its mean, so that an old extreme does not hide new ones for ever.
///
/// A value outside the envelope is rare whatever the distribution is, and becomes rarer as the series grows.
struct Envelope: Equatable, Sendable {
    /// Values in which an extreme fades to 1/e: five weeks of five-minute steps.
    static let memorySteps = 10_000.0
    /// Values are admitted in blocks, so that a gradual rise is not compared with its own beginning.
    private static let blockSteps = 24.0

    private(set) var count = 0.0
    private var mean = 0.0
    private var low = 0.0
    private var high = 0.0
    private var blockLow = 0.0
    private var blockHigh = 0.0

    var range: ClosedRange<Double> { min(low, mean)...max(high, mean) }

    var width: Double { range.upperBound - range.lowerBound }

    /// Returns how far `value` lies outside, as a share of the width plus `noise`. The result is negative inside, and nil for a
    /// quantity that has never varied.
    func excess(of value: Double, noise: Double) -> Double? {
        guard width + noise > 0 else { return nil }
        return max(value - range.upperBound, range.lowerBound - value) / (width + noise)
    }

    mutating func learn(_ value: Double) {
        if count == 0 { (low, high) = (value, value) }
        if isAtBlockBorder { (blockLow, blockHigh) = (value, value) }
        count += 1
        mean += (value - mean) / min(count, Self.memorySteps)
        (blockLow, blockHigh) = (min(blockLow, value), max(blockHigh, value))
        guard isAtBlockBorder else { return }
        let fading = Self.blockSteps / Self.memorySteps
        low = min(low + (mean - low) * fading, blockLow)
        high = max(high + (mean - high) * fading, blockHigh)
    }

    private var isAtBlockBorder: Bool { (count / Self.blockSteps).rounded() * Self.blockSteps == count }
}

extension Envelope {
    /// Its numbers, in the order in which they are stored.
    var fields: [Double?] { [count, mean, low, high, blockLow, blockHigh] }

    /// Reads ``fields``.
    init(_ fields: inout PackedFields) throws {
        (count, mean, low) = (try fields.nextKnown(), try fields.nextKnown(), try fields.nextKnown())
        (high, blockLow, blockHigh) = (try fields.nextKnown(), try fields.nextKnown(), try fields.nextKnown())
    }
}
