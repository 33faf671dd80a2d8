/// A user's statement about a meter. It is applied whenever consumption is read, so undoing it restores the earlier figures exactly.
/// The names are stored, and times are in milliseconds since 1970.
package enum MeterCorrection: Equatable, Sendable, Codable {
    /// The meter shows the energy divided by the ratio of its transformers.
    case factor(factor: Double, fromMs: Int64?)
    /// Whether import and export within a quarter of an hour cancel out.
    case netPhases(isOn: Bool, fromMs: Int64?)
    /// Another meter took over, with the last value of the old register and the first of the new one where they are known.
    case swap(atMs: Int64, oldKwh: Double?, newKwh: Double?)
    /// The true energy of whole quarters of an hour.
    case energy(fromMs: Int64, toMs: Int64, kwh: Double, exportedKwh: Double?)
}

/// The corrections of one meter that are in force.
package struct MeterCorrections: Sendable {
    /// The recorded time of a swap may be this far from the step in the register.
    private static let swapToleranceMs: Int64 = 3_600_000

    private let all: [MeterCorrection]
    /// The transformer ratios in force.
    package private(set) var factors = TransformerFactors()
    private var netting: [(fromMs: Int64, value: Bool)] = []

    /// Takes corrections in the order in which they were made. A dated setting lasts until the next date; one without a date
    /// replaces all that were made before it.
    package init(_ all: [MeterCorrection] = []) {
        self.all = all
        for case .factor(let factor, let fromMs) in all {
            factors.add(.init(factor: factor, fromMs: fromMs))
        }
        for case .netPhases(let isOn, let fromMs) in all {
            netting = (fromMs == nil ? [] : netting) + [(fromMs ?? .min, isOn)]
        }
        netting.sort { $0.fromMs < $1.fromMs }
    }

    /// The transformer ratio at a moment.
    package func factor(atMs ms: Int64) -> Double { factors.factor(atMs: ms) }

    /// Whether the phases are netted at a moment.
    package func netsPhases(atMs ms: Int64) -> Bool { netting.last { $0.fromMs <= ms }?.value ?? false }

    /// Shifts the values after each swap, so that they continue the old register.
    func joiningSwaps(in register: RegisterSamples, of flow: EnergyFlow) -> RegisterSamples {
        let shown = register.samples
        func rise(_ index: Int) -> Double { shown[index].kwh - shown[index - 1].kwh }
        var stepsKwh: [Int: Double] = [:]
        for case .swap(let atMs, let oldKwh, let newKwh) in all {
            let index =
                if flow == .drawn, let oldKwh, let newKwh {
                    Self.swapIndex(in: shown, nearMs: atMs, oldKwh: oldKwh, newKwh: newKwh)
                } else {
                    Self.swapIndex(in: shown, nearMs: atMs)
                }
            guard let index else { continue }
            let (before, after) = (shown[index - 1], shown[index])
            if flow == .exported {
                stepsKwh[index] = 0
            } else if let oldKwh, let newKwh {
                stepsKwh[index] = max(0, oldKwh - before.kwh) + max(0, after.kwh - newKwh)
            } else {
                stepsKwh[index] =
                    PowerStep(fromKw: before.kw, toKw: after.kw, elapsedMs: after.atMs - before.atMs)?.drawnKwh ?? 0
            }
        }
        guard !stepsKwh.isEmpty else { return register }
        var offsetKwh = 0.0
        return RegisterSamples(
            shown.enumerated().map { index, sample in
                if let kwh = stepsKwh[index] { offsetKwh += kwh - rise(index) }
                return .init(atMs: sample.atMs, kwh: sample.kwh + offsetKwh, kw: sample.kw)
            })
    }

    /// The indices of the samples that end a step within `reachMs` of a time.
    private static func stepEnds(in shown: [RegisterSamples.Sample], within reachMs: Int64, of atMs: Int64) -> [Int] {
        shown.indices.dropFirst().filter { shown[$0 - 1].atMs <= atMs + reachMs && shown[$0].atMs >= atMs - reachMs }
    }

    /// Finds the new meter's first sample by the stated registers, which identify it even if the stated time is days off.
    private static func swapIndex(in shown: [RegisterSamples.Sample], nearMs: Int64, oldKwh: Double, newKwh: Double)
        -> Int?
    {
        func distanceKwh(_ index: Int) -> Double { abs(oldKwh - shown[index - 1].kwh) + abs(shown[index].kwh - newKwh) }
        let closest = stepEnds(in: shown, within: LoadEvidence.reachMs, of: nearMs).min {
            distanceKwh($0) < distanceKwh($1)
        }
        if let closest, distanceKwh(closest) < abs(oldKwh - newKwh) / 2 { return closest }
        return swapIndex(in: shown, nearMs: nearMs).flatMap {
            shown[$0 - 1].kwh <= oldKwh && newKwh <= shown[$0].kwh ? $0 : nil
        }
    }

    /// Finds the new meter's first sample after a fall, or after a step that stands out. An ordinary step is never replaced.
    private static func swapIndex(in shown: [RegisterSamples.Sample], nearMs: Int64) -> Int? {
        func rise(_ index: Int) -> Double {
            (1..<shown.count).contains(index) ? shown[index].kwh - shown[index - 1].kwh : 0
        }
        func kw(_ index: Int) -> Double {
            rise(index) == 0 ? 0 : MeterInterval(from: shown[index - 1], to: shown[index]).kw
        }
        let near = stepEnds(in: shown, within: swapToleranceMs, of: nearMs)
        return near.first { rise($0) < 0 }
            ?? near.filter { kw($0) > 2 * max(kw($0 - 1), kw($0 + 1)) }.max { rise($0) < rise($1) }
    }

    /// Applies the transformer ratio.
    func scaling(_ quarters: [QuarterEnergy]) -> [QuarterEnergy] {
        guard !factors.steps.isEmpty else { return quarters }
        var scaled = quarters
        for index in scaled.indices {
            let factor = factor(atMs: scaled[index].startMs)
            scaled[index].kwh *= factor
            scaled[index].doubt?.differenceKwh *= factor
            scaled[index].doubt?.stakeKwh *= factor
        }
        return scaled
    }

    /// Takes the energy that both directions of a quarter have in common out of each.
    func netted(_ meter: MeterQuarters) -> MeterQuarters {
        guard !netting.isEmpty else { return meter }
        var result = meter
        for (index, drawn) in meter.drawn.enumerated() where netsPhases(atMs: drawn.startMs) {
            guard let other = meter.exported.within(drawn.startMs..<drawn.startMs + 1).indices.first else { continue }
            let commonKwh = min(drawn.kwh, meter.exported[other].kwh)
            result.drawn[index].kwh -= commonKwh
            result.exported[other].kwh -= commonKwh
        }
        return result
    }

    /// The quarters within `range` whose energy a user has stated, spread evenly; of two statements the later one counts.
    func statedQuarters(of flow: EnergyFlow, in range: Range<Int64>) -> [QuarterEnergy] {
        var quarters: [QuarterEnergy] = []
        for case .energy(let fromMs, let toMs, let drawnKwh, let exportedKwh) in all {
            guard let kwh = flow == .drawn ? drawnKwh : exportedKwh else { continue }
            quarters = quarters.overridden(
                by: EnergyCurve(cumulative: [.init(atMs: fromMs, kwh: 0), .init(atMs: toMs, kwh: kwh)]).quarters(
                    in: range))
        }
        return quarters
    }
}
