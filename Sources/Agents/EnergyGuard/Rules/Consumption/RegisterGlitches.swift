/// Removes the values that a register showed for a while before it returned to its course: zeros, spikes, or a sum without one phase.
///
/// A glitch is a fall that a rise mirrors, before or after it. The register has counted on meanwhile, so no energy is lost.
struct RegisterGlitches {
    /// The samples without the glitches.
    private(set) var kept: [RegisterSamples.Sample] = []
    /// By the time of the sample after each glitch, the energy that is lost if the fall was real; 0 if it cannot have been.
    private(set) var endings: [Int64: Double] = [:]

    private let evidence: LoadEvidence

    /// A run of wrong samples, and the rise that mirrors its fall.
    private typealias Glitch = (count: Int, rise: MeterInterval)

    init(_ samples: [RegisterSamples.Sample], evidence: LoadEvidence) {
        self.evidence = evidence
        var rest = samples[...]
        while let next = rest.first {
            guard let last = kept.last, next.kwh < last.kwh else {
                kept.append(rest.removeFirst())
                continue
            }
            let dip = dip(in: rest, below: last)
            if let spike = spike(above: next, shorterThan: dip?.count ?? .max) {
                kept.removeLast(spike.count)
                endings[next.atMs] = lossKwh(from: last, to: next, mirroredBy: spike.rise)
            } else if let dip {
                rest.removeFirst(dip.count)
                endings[dip.rise.toMs] = lossKwh(from: last, to: next, mirroredBy: dip.rise)
            } else if rest.allSatisfy({ $0.kwh == next.kwh }) {
                // Only a register that moves again has restarted.
                return
            }
            kept.append(rest.removeFirst())
        }
    }

    /// Finds the low samples at the start of `rest`.
    private func dip(in rest: ArraySlice<RegisterSamples.Sample>, below last: RegisterSamples.Sample) -> Glitch? {
        let fallKwh = last.kwh - rest[rest.startIndex].kwh
        var moves = 0
        for index in rest.indices.dropFirst() where rest[index].kwh != rest[index - 1].kwh {
            let step = MeterInterval(from: rest[index - 1], to: rest[index])
            let bridge = MeterInterval(from: last, to: rest[index])
            if endsSearch(step, bridge: bridge, moves: moves) { break }
            if mirrors(step, fallKwh: fallKwh, bridge: bridge, mayBeOrdinary: moves == 0) {
                return (index - rest.startIndex, step)
            }
            moves += 1
        }
        return nil
    }

    /// Finds the high samples at the end of ``kept``.
    private func spike(above next: RegisterSamples.Sample, shorterThan limit: Int) -> Glitch? {
        let fallKwh = kept[kept.count - 1].kwh - next.kwh
        var moves = 0
        for index in kept.indices.dropFirst().suffix(limit - 1).reversed() where kept[index].kwh != kept[index - 1].kwh
        {
            let step = MeterInterval(from: kept[index - 1], to: kept[index])
            let bridge = MeterInterval(from: kept[index - 1], to: next)
            // Between two zeros, the register's values are the right ones.
            if next.kwh == 0 && moves > 0 || endsSearch(step, bridge: bridge, moves: moves) { break }
            if mirrors(step, fallKwh: fallKwh, bridge: bridge, mayBeOrdinary: moves == 0 && fallKwh < next.kwh) {
                return (kept.count - index, step)
            }
            moves += 1
        }
        return nil
    }

    /// A wrong register may stand for any time, and move for a week. After a few values, another fall is another event.
    private func endsSearch(_ step: MeterInterval, bridge: MeterInterval, moves: Int) -> Bool {
        moves > 0 && bridge.lengthMs > LoadEvidence.reachMs || moves > 2 && step.kw < 0
    }

    /// Whether a rise undoes a fall, so that `bridge` leads across the samples between them.
    private func mirrors(_ rise: MeterInterval, fallKwh: Double, bridge: MeterInterval, mayBeOrdinary: Bool) -> Bool {
        rise.kwh ?? 0 >= fallKwh / 2 && bridge.kw >= 0 && (mayBeOrdinary || !evidence.explains(rise))
            && (bridge.kwh ?? 0 < fallKwh / 10 || evidence.explains(bridge))
    }

    /// An ordinary rise does not prove that the register returned: it may have been set back for good.
    private func lossKwh(
        from last: RegisterSamples.Sample, to next: RegisterSamples.Sample, mirroredBy rise: MeterInterval
    )
        -> Double
    {
        let fallKwh = last.kwh - next.kwh
        return next.kwh > 0 && fallKwh > 1.5 * evidence.resolutionKwh && evidence.explains(rise) ? fallKwh : 0
    }
}
