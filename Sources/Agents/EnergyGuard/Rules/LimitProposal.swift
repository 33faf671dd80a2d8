import Glibc

/// Upper limits that a meter's history would hardly ever have exceeded.
package struct LimitProposal: Equatable, Sendable {
    /// With fewer quarters of an hour than a day has, the history says too little.
    private static let quartersMin = 96
    /// The room above measured values, and above means, which hide short peaks.
    private static let (headroom, meanHeadroom) = (1.25, 1.5)

    /// Only `kw`, `dkwh` and, for a meter that measures it, `amp` are set.
    package let limits: FloorThresholds
    /// The power that all but one in a thousand quarters of an hour stayed within.
    package let usualPeakKw: Double

    /// Takes the mean power of each quarter of an hour and some single readings. Returns nil for less than a day, or without any load.
    package init?(quartersKw: [Double], readings: [Reading], settings: DetectorSettings) {
        guard quartersKw.count >= Self.quartersMin else { return nil }
        usualPeakKw = Self.usualPeak(of: quartersKw)
        let readKw = Self.usualPeak(of: readings.compactMap(\.kw))
        let kw = max(Self.meanHeadroom * usualPeakKw, Self.headroom * readKw)
        guard kw >= 0.001 else { return nil }
        // The readings may be of a quiet time, so the current grows with the power.
        let amp = Self.usualPeak(of: readings.compactMap(\.amp).map(abs)) * (readKw > 0 ? kw / readKw : Self.headroom)
        let dkwh = Self.headroom * kw * Double(settings.energyLimitMs) / 3_600_000
        limits = FloorThresholds(
            kw: Self.roundedUp(kw), amp: amp >= 0.001 ? Self.roundedUp(amp) : nil, dkwh: Self.roundedUp(dkwh))
    }

    private static func usualPeak(of values: [Double]) -> Double {
        values.sorted().dropLast(values.count / 1_000).last ?? 0
    }

    /// Rounds up to two significant digits.
    private static func roundedUp(_ value: Double) -> Double {
        let step = pow(10, log10(value).rounded(.down) - 1)
        return rounded((value / step - 1e-9).rounded(.up) * step, 1e6)
    }
}
