/// The energy between two samples of net power, by the trapezoidal rule. Files, feeds, replays and live readings all integrate with it.
package struct PowerStep: Equatable, Sendable {
    /// Samples that are further apart say nothing about the time between them. An hourly meter may miss one reading.
    private static let gapMaxMs: Int64 = 2 * 3_600_000
    /// The longest gap, as a warning names it.
    package static let gapMaxText = "two hours"

    /// The energy drawn from the grid; 0 if the mean power is negative.
    package let drawnKwh: Double
    /// The energy fed into the grid; 0 if the mean power is positive.
    package let exportedKwh: Double

    /// Returns nil across a gap, in which the energy is unknown. A step that does not advance in time has no energy.
    package init?(fromKw: Double, toKw: Double, elapsedMs: Int64) {
        guard elapsedMs <= Self.gapMaxMs else { return nil }
        self.init(holdingKw: (fromKw + toKw) / 2, elapsedMs: elapsedMs)
    }

    /// The energy of a power that is known to have held, for any time.
    package init(holdingKw kw: Double, elapsedMs: Int64) {
        let kwh = kw * Double(max(0, elapsedMs)) / 3_600_000
        (drawnKwh, exportedKwh) = (max(0, kwh), max(0, -kwh))
    }
}
