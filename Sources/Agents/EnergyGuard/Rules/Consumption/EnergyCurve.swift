import Wire

/// Cumulative energy over time: a register without its resets, rollovers and spikes.
package struct EnergyCurve: Sendable {
    private struct Point {
        var atMs: Int64
        var usedKwh: Double
        /// The register's own value.
        var shownKwh: Double
        /// False if the energy since the previous point is unknown.
        var isJoined = true
        /// The power that the meter showed, without its sign; 0 if it showed none.
        var kw = 0.0
    }

    /// A border between samples that are further apart is an estimate.
    static let measuredGapMs: Int64 = 3_600_000
    /// Over a longer gap almost any step is possible, so the register after it may belong to another meter.
    private static let sameMeterGapMs = CivilTime.dayMs
    /// The mean power over such a gap may be this many times the highest power shown.
    private static let peakFactor = 10.0

    /// Ascending in time, and never descending in `usedKwh`.
    private var points: [Point] = []

    /// Follows a register through its samples.
    package init(_ register: RegisterSamples) {
        guard let first = register.samples.first else { return }
        let peakKw = register.samples.lazy.map(\.kw).max() ?? 0
        let assumedKw = peakKw == 0 ? Self.medianKw(of: register) : 0
        var follower = EnergyRegister(kwh: first.kwh, atMs: first.atMs)
        var doubtful: RegisterSamples.Sample?
        append(first, usedKwh: 0, peakKw: peakKw)
        for sample in register.samples.dropFirst() {
            _ = follower.take(kwh: sample.kwh, kw: max(sample.kw, assumedKw), atMs: sample.atMs)
            guard follower.lastMs == sample.atMs, follower.lastKwh == sample.kwh else {
                doubtful = sample
                continue
            }
            // The first value after a reset is believed only now, and fixes the curve at its own time.
            if let earlier = doubtful.take(), case let usedKwh = follower.usedKwh - (sample.kwh - earlier.kwh),
                earlier.kwh <= sample.kwh, usedKwh + 1e-6 >= points.last?.usedKwh ?? 0
            {
                append(earlier, usedKwh: max(usedKwh, points.last?.usedKwh ?? 0), peakKw: peakKw)
            }
            append(sample, usedKwh: follower.usedKwh, peakKw: peakKw)
        }
        if peakKw > 0 { removeJumps(of: register.samples) }
    }

    /// Takes a step that contradicts the meter's own power for a change of meter, and counts what the power shows instead.
    ///
    /// Within a week of another fall, a large step may settle a fault of the register or of its clock, and stays.
    private mutating func removeJumps(of samples: [RegisterSamples.Sample]) {
        let shown = points
        let fallsMs = zip(samples, samples.dropFirst()).filter { $1.kwh < $0.kwh }.map(\.1.atMs)
        func settlesFault(_ index: Int) -> Bool {
            let point = shown[index]
            let isRestart = abs(point.usedKwh - shown[index - 1].usedKwh - point.shownKwh) < 1e-3
            return fallsMs.contains { abs($0 - point.atMs) <= 7 * CivilTime.dayMs && !(isRestart && $0 == point.atMs) }
        }
        func hours(_ index: Int) -> Double { Double(shown[index].atMs - shown[index - 1].atMs) / 3_600_000 }
        func kwh(_ index: Int) -> Double { shown[index].usedKwh - shown[index - 1].usedKwh }
        var stalledKwh = 0.0
        var jumps: [(index: Int, kwh: Double)] = []
        for index in shown.indices.dropFirst() {
            let byPowerKwh = (shown[index - 1].kw + shown[index].kw) / 2 * hours(index)
            // A frozen register catches up with the power that has flowed, and a coarse one moves by a whole kWh.
            let excessKwh = kwh(index) - 3 * stalledKwh - 1
            stalledKwh = kwh(index) == 0 ? stalledKwh + byPowerKwh : 0
            if excessKwh > 1e-6, hours(index) <= 24 {
                // The further apart the samples of power are, the more they can miss.
                let leastKw = excessKwh / max(hours(index), 1 / 120) / (hours(index) <= 0.27 ? 4 : Self.peakFactor)
                let besideKw = [index - 1, index + 1].filter { $0 > 0 && $0 < shown.count && hours($0) > 0 }.map {
                    kwh($0) / hours($0)
                }.max()
                if let besideKw, besideKw < leastKw, powerStays(below: leastKw, around: index), !settlesFault(index) {
                    jumps.append((index, kwh(index) - min(byPowerKwh, besideKw * hours(index))))
                }
            }
        }
        subtractRare(jumps)
    }

    /// Three jumps within a week are a load that runs between the samples of power, and stay. The indices ascend.
    private mutating func subtractRare(_ jumps: [(index: Int, kwh: Double)]) {
        var rare = Dictionary(uniqueKeysWithValues: jumps.map { ($0.index, $0.kwh) })
        for first in jumps.indices.dropLast(2)
        where points[jumps[first + 2].index].atMs - points[jumps[first].index].atMs <= 7 * CivilTime.dayMs {
            for jump in jumps[first...first + 2] { rare[jump.index] = nil }
        }
        guard !rare.isEmpty else { return }
        var removedKwh = 0.0
        for index in points.indices.dropFirst() {
            removedKwh += rare[index] ?? 0
            points[index].usedKwh = max(points[index - 1].usedKwh, points[index].usedKwh - removedKwh)
        }
    }

    /// Whether the meter shows a power within a week of a point, and never one as high as `limitKw`.
    private func powerStays(below limitKw: Double, around index: Int) -> Bool {
        var hasPower = false
        for side in [stride(from: index, to: points.count, by: 1), stride(from: index, to: -1, by: -1)] {
            for other in side {
                guard abs(points[other].atMs - points[index].atMs) <= 7 * CivilTime.dayMs else { break }
                guard points[other].kw < limitKw else { return false }
                hasPower = hasPower || points[other].kw > 0
            }
        }
        return hasPower
    }

    /// Takes values that are cumulative already.
    package init(cumulative: [RegisterSamples.Sample]) {
        for sample in cumulative { append(sample, usedKwh: sample.kwh, peakKw: 0) }
    }

    /// Integrates power. A meter whose power is never negative has no curve of exported energy.
    init(integrating power: PowerSamples, _ flow: EnergyFlow) {
        guard let first = power.samples.first, flow == .drawn || power.samples.contains(where: { $0.kw < 0 }) else {
            return
        }
        var usedKwh = 0.0
        points = [Point(atMs: first.atMs, usedKwh: 0, shownKwh: 0)]
        for (from, to) in zip(power.samples, power.samples.dropFirst()) {
            let step = PowerStep(fromKw: from.kw, toKw: to.kw, elapsedMs: to.atMs - from.atMs)
            if let step { usedKwh += flow == .drawn ? step.drawnKwh : step.exportedKwh }
            points.append(Point(atMs: to.atMs, usedKwh: usedKwh, shownKwh: usedKwh, isJoined: step != nil))
        }
    }

    /// The median power of a register's rises, or 0 if they are too few to outvote a spike. It stands in for the power that a meter
    /// does not report: without it, every step of a large site would be implausible.
    private static func medianKw(of register: RegisterSamples) -> Double {
        let powers = zip(register.samples, register.samples.dropFirst()).compactMap { from, to in
            to.kwh > from.kwh && to.atMs > from.atMs
                ? (to.kwh - from.kwh) * 3_600_000 / Double(to.atMs - from.atMs) : nil
        }
        return powers.count < 3 ? 0 : powers.sorted()[(powers.count - 1) / 2]
    }

    private mutating func append(_ sample: RegisterSamples.Sample, usedKwh: Double, peakKw: Double) {
        // A lower total shows that the values above it were wrong.
        while let last = points.last, last.usedKwh > usedKwh { points.removeLast() }
        var point = Point(atMs: sample.atMs, usedKwh: usedKwh, shownKwh: sample.kwh, kw: sample.kw)
        if let last = points.last, sample.atMs - last.atMs > Self.sameMeterGapMs {
            let meanKw = (usedKwh - last.usedKwh) * 3_600_000 / Double(sample.atMs - last.atMs)
            let isReplaced = meanKw < 1e-6 && abs(sample.kwh - last.shownKwh) > 1
            point.isJoined = !isReplaced && (peakKw == 0 || meanKw <= Self.peakFactor * peakKw)
        }
        points.append(point)
    }

    /// Divides the energy used within `range` (milliseconds since 1970) into quarters, and leaves out those without data.
    package func quarters(in range: Range<Int64> = Int64.min..<Int64.max) -> [QuarterEnergy] {
        var quarters: [QuarterEnergy] = []
        for (from, to) in zip(points, points.dropFirst()) where to.isJoined {
            func border(atMs: Int64) -> QuarterEnergy.Border {
                guard atMs.isMultiple(of: QuarterEnergy.lengthMs) else { return .unknown }
                let isClose = to.atMs - from.atMs <= Self.measuredGapMs || atMs == from.atMs || atMs == to.atMs
                return isClose ? .measured : .estimated
            }
            let kwh = to.usedKwh - from.usedKwh
            // Two values of one moment have no time between them to spread their energy over.
            if to.atMs == from.atMs, range.contains(to.atMs - 1), !quarters.isEmpty {
                quarters[quarters.count - 1].kwh += kwh
            }
            var atMs = max(from.atMs, range.lowerBound)
            while atMs < min(to.atMs, range.upperBound) {
                let startMs = CivilTime.floorDivide(atMs, QuarterEnergy.lengthMs) * QuarterEnergy.lengthMs
                let untilMs = min(startMs + QuarterEnergy.lengthMs, to.atMs, range.upperBound)
                if quarters.last?.startMs != startMs {
                    quarters.append(QuarterEnergy(startMs: startMs, kwh: 0, start: border(atMs: atMs), end: .unknown))
                }
                quarters[quarters.count - 1].kwh += kwh * Double(untilMs - atMs) / Double(to.atMs - from.atMs)
                quarters[quarters.count - 1].end = border(atMs: untilMs)
                quarters[quarters.count - 1].gapMs = max(quarters.last?.gapMs ?? 0, to.atMs - from.atMs)
                atMs = untilMs
            }
        }
        return quarters
    }
}
