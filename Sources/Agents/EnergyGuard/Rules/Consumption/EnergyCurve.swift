import Wire

/// The energy of one source over time, as intervals that each have a quality. Files and live readings all pass through it.
package struct EnergyCurve: Sendable {
    /// A border between samples that are further apart is an estimate.
    static let measuredGapMs: Int64 = 3_600_000

    /// Ascending in time, and never negative.
    private var intervals: [MeterInterval]

    /// Validates a meter's own register. `opposite` is its register of the other direction.
    package init(_ register: RegisterSamples, opposite: RegisterSamples = RegisterSamples()) {
        intervals = RegisterValidation(register, opposite: opposite).intervals
    }

    /// Takes values that were added up from rows, or from samples of power. `gaps` are the ascending times that had none.
    package init(
        cumulative: [RegisterSamples.Sample], gaps: [Range<Int64>] = [], isFromPower: Bool = false,
        isEstimated: Bool = false
    ) {
        var rising: [RegisterSamples.Sample] = []
        for sample in cumulative {
            // A lower total shows that the values above it were wrong.
            while let last = rising.last, last.kwh > sample.kwh { rising.removeLast() }
            rising.append(sample)
        }
        var gaps = gaps[...]
        intervals = [MeterInterval](between: rising).map { step in
            gaps = gaps.drop { $0.upperBound <= step.fromMs }
            guard let gap = gaps.first, gap.lowerBound < step.toMs else {
                return isEstimated && step.kw > 0
                    ? step.doubted(.gap, .estimated, counting: step.kwh, alternative: nil) : step
            }
            return step.doubted(.gap, .missing, counting: step.kwh == 0 ? nil : step.kwh, alternative: nil)
        }
        if isFromPower { markOutagesAsEstimated() }
    }

    /// Integrates power. A meter whose power is never negative has no curve of exported energy.
    init(integrating power: PowerSamples, _ flow: EnergyFlow) {
        let samples = flow == .drawn || power.samples.contains { $0.kw < 0 } ? power.samples : []
        intervals = zip(samples, samples.dropFirst()).map { from, to in
            let step = PowerStep(fromKw: from.kw, toKw: to.kw, elapsedMs: to.atMs - from.atMs)
            return MeterInterval(
                fromMs: from.atMs, toMs: to.atMs, kwh: flow == .drawn ? step?.drawnKwh : step?.exportedKwh)
        }
        markOutagesAsEstimated()
    }

    /// Joins curves of which each begins where the previous one ends.
    init(chaining curves: [EnergyCurve]) { intervals = curves.flatMap(\.intervals) }

    /// No register has counted while samples of power were lacking.
    private mutating func markOutagesAsEstimated() {
        for index in intervals.indices where intervals.isOutage(at: index) && intervals[index].kw > 0 {
            intervals[index] = intervals[index].doubted(
                .gap, .estimated, counting: intervals[index].kwh, alternative: 0)
        }
    }

    /// Divides the energy used within `range` (milliseconds since 1970) into quarters, and leaves out those without data.
    package func quarters(in range: Range<Int64> = Int64.min..<Int64.max) -> [QuarterEnergy] {
        Self.quarters(of: intervals.filter { $0.kwh != nil }, in: range)
    }

    /// The quarters in which a step was removed without an estimate. They have its doubt, and no energy.
    func omittedQuarters(in range: Range<Int64>) -> [QuarterEnergy] {
        Self.quarters(of: intervals.filter { $0.kwh == nil }, in: range)
    }

    private static func quarters(of intervals: [MeterInterval], in range: Range<Int64>) -> [QuarterEnergy] {
        var quarters: [QuarterEnergy] = []
        var coveredUntilMs = Int64.min
        for interval in intervals {
            func border(atMs: Int64) -> QuarterEnergy.Border {
                guard atMs.isMultiple(of: QuarterEnergy.lengthMs) else { return .unknown }
                let isClose = interval.lengthMs <= measuredGapMs && !interval.hidesChange
                return isClose || atMs == interval.fromMs || atMs == interval.toMs ? .measured : .estimated
            }
            // Two values of one moment have no time between them to spread their energy over.
            if interval.lengthMs == 0, range.contains(interval.toMs - 1), !quarters.isEmpty {
                quarters[quarters.count - 1].add(interval, share: 1)
            }
            var atMs = max(interval.fromMs, range.lowerBound)
            while atMs < min(interval.toMs, range.upperBound) {
                let startMs = CivilTime.floorDivide(atMs, QuarterEnergy.lengthMs) * QuarterEnergy.lengthMs
                let untilMs = min(startMs + QuarterEnergy.lengthMs, interval.toMs, range.upperBound)
                if quarters.last?.startMs != startMs {
                    quarters.append(QuarterEnergy(startMs: startMs, kwh: 0, start: border(atMs: atMs), end: .unknown))
                } else if coveredUntilMs < atMs {
                    quarters[quarters.count - 1].doubt = EnergyDoubt.sum(quarters.last?.doubt, .gap)
                }
                quarters[quarters.count - 1].add(interval, share: Double(untilMs - atMs) / Double(interval.lengthMs))
                quarters[quarters.count - 1].end = border(atMs: untilMs)
                (atMs, coveredUntilMs) = (untilMs, untilMs)
            }
        }
        return quarters
    }
}

extension QuarterEnergy {
    fileprivate mutating func add(_ interval: MeterInterval, share: Double) {
        var part = interval.doubt
        part?.differenceKwh *= share
        part?.stakeKwh *= share
        kwh += (interval.kwh ?? 0) * share
        doubt = EnergyDoubt.sum(doubt, part)
        gapMs = max(gapMs ?? 0, interval.lengthMs)
    }
}
