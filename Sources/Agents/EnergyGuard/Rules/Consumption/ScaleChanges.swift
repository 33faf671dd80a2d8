/// Finds the steps in which a register counts at another scale than the meter's power, as after a change of its unit.
///
/// A power that never agrees with its register is no evidence, because it may be that of one phase or have another unit.
struct ScaleChanges {
    /// A run of steps is evidence from this count and duration on.
    private static let runMin = (steps: 8, ms: Int64(7_200_000))
    /// Loads that run between the samples explain a large excess of the register, but hardly a deficit.
    private static let excessFactor = 100.0
    private static let deficitFactor = 2.0
    private static let agreementFactor = 1.25

    private var indices: Set<Int> = []

    /// The step at an index begins with the sample at that index.
    init(_ samples: [RegisterSamples.Sample], steps: [MeterInterval]) {
        func runs(where holds: (_ kw: Double, _ lowKw: Double, _ highKw: Double) -> Bool) -> [Range<Int>] {
            var runs: [Range<Int>] = []
            for (index, step) in steps.enumerated() where step.kw > 0 && step.lengthMs <= EnergyCurve.measuredGapMs {
                let (before, after) = (samples[index].kw, samples[index + 1].kw)
                guard before > 0, after > 0, holds(step.kw, min(before, after), max(before, after)) else { continue }
                let start = runs.last?.upperBound == index ? runs.removeLast().lowerBound : index
                runs.append(start..<index + 1)
            }
            return runs.filter {
                $0.count >= Self.runMin.steps
                    && samples[$0.upperBound].atMs - samples[$0.lowerBound].atMs >= Self.runMin.ms
            }
        }
        let differing = runs { kw, lowKw, highKw in kw * Self.deficitFactor < lowKw || kw > highKw * Self.excessFactor }
        guard !differing.isEmpty else { return }
        let agreeing = runs { kw, lowKw, highKw in
            kw * Self.agreementFactor >= lowKw && kw <= highKw * Self.agreementFactor
        }
        if !agreeing.isEmpty { indices = Set(differing.joined()) }
    }

    func contains(_ index: Int) -> Bool { indices.contains(index) }
}
