/// The energy between two samples of a meter. Times are in milliseconds since 1970.
struct MeterInterval: Sendable {
    let fromMs: Int64
    let toMs: Int64
    /// Nil if the energy is unknown.
    var kwh: Double?
    var doubt: EnergyDoubt?
    /// Whether readings are lacking under a changing load, so that only the energy of the whole interval is measured.
    var hidesChange = false

    var lengthMs: Int64 { toMs - fromMs }
    /// Meters round their times, so that no interval counts as shorter than 30 s.
    var hours: Double { Double(max(30_000, lengthMs)) / 3_600_000 }
    /// The mean power; negative where a register falls.
    var kw: Double { (kwh ?? 0) / hours }

    /// Returns the interval with the energy that counts, and with the `alternative` that an operator may choose instead.
    func doubted(_ cause: EnergyDoubt.Cause, _ quality: EnergyQuality, counting kwh: Double?, alternative: Double?)
        -> Self
    {
        let doubt = EnergyDoubt(
            cause: cause, quality: quality, differenceKwh: alternative.map { $0 - (kwh ?? 0) } ?? 0,
            stakeKwh: quality == .missing ? .infinity : kwh.map { max($0, alternative ?? 0) } ?? .infinity)
        return Self(fromMs: fromMs, toMs: toMs, kwh: kwh, doubt: doubt)
    }
}

extension MeterInterval {
    /// The step of a register as the meter showed it.
    init(from: RegisterSamples.Sample, to: RegisterSamples.Sample) {
        self.init(fromMs: from.atMs, toMs: to.atMs, kwh: to.kwh - from.kwh)
    }
}

extension [MeterInterval] {
    /// The steps between a register's samples.
    init(between samples: [RegisterSamples.Sample]) {
        self = zip(samples, samples.dropFirst()).map { MeterInterval(from: $0, to: $1) }
    }

    /// Whether readings are lacking in an interval: it does not resolve a quarter, and is longer than most of those around it.
    func isOutage(at index: Int) -> Bool {
        let lengthMs = self[index].lengthMs
        guard lengthMs > QuarterEnergy.resolvingGapMs else { return false }
        let around = self[(index - 4..<index + 5).clamped(to: indices)]
        return 2 * around.count { 3 * $0.lengthMs >= 2 * lengthMs } < around.count
    }

    /// The mean powers of the intervals directly before and after a run, where the register does not fall.
    func powersKw(beside run: ClosedRange<Int>) -> [Double] {
        [run.lowerBound - 1, run.upperBound + 1].filter(indices.contains).map { self[$0].kw }.filter { $0 >= 0 }
    }

    /// Whether the intervals beside a run have a given mean power, to within 2 %.
    func isSteady(atKw kw: Double, beside run: ClosedRange<Int>) -> Bool {
        let powers = powersKw(beside: run)
        return !powers.isEmpty && powers.allSatisfy { abs($0 - kw) <= 0.02 * kw }
    }
}
