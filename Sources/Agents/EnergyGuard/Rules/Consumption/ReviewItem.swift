/// A run of quarters in which a meter's energy is in doubt or missing. A correction that states its energy settles it.
package struct ReviewItem: Equatable, Sendable {
    /// The energy of one direction.
    package struct Amount: Equatable, Sendable {
        /// What the totals include.
        package var countedKwh = 0.0
        /// What they would include by the other interpretation of the evidence.
        package var alternativeKwh = 0.0
    }

    /// Whole quarters, in milliseconds since 1970.
    package var range: Range<Int64>
    package var cause: EnergyDoubt.Cause
    package var quality: EnergyQuality
    package var drawn: Amount
    /// Nil unless the export is in doubt.
    package var exported: Amount?

    /// The energy that depends on the decision.
    package var stakeKwh: Double {
        [drawn, exported ?? Amount()].reduce(0) { $0 + abs($1.alternativeKwh - $1.countedKwh) }
    }
}

extension MeterQuarters {
    /// Lists the runs within a range of whole quarters. The time before a meter's first sample and after its last is no gap.
    package func reviewItems(in range: Range<Int64>) -> [ReviewItem] {
        let doubts = (drawn: doubts(of: .drawn, in: range), exported: doubts(of: .exported, in: range))
        var runs: [Range<Int64>] = []
        for startMs in (doubts.drawn + doubts.exported).map(\.startMs).sorted() {
            let fromMs = runs.last?.upperBound ?? .min >= startMs ? runs.removeLast().lowerBound : startMs
            runs.append(fromMs..<startMs + QuarterEnergy.lengthMs)
        }
        return runs.map { run in
            func sum(_ quarters: [QuarterEnergy]) -> EnergyDoubt? {
                quarters.within(run).reduce(nil) { EnergyDoubt.sum($0, $1.doubt) }
            }
            func amount(_ flow: EnergyFlow, _ doubt: EnergyDoubt?) -> ReviewItem.Amount {
                let kwh = self[flow].within(run).reduce(0) { $0 + $1.kwh }
                return .init(countedKwh: kwh, alternativeKwh: max(0, kwh + (doubt?.differenceKwh ?? 0)))
            }
            let (drawn, exported) = (sum(doubts.drawn), sum(doubts.exported))
            let worst = EnergyDoubt.sum(drawn, exported) ?? .gap
            return ReviewItem(
                range: run, cause: worst.cause, quality: worst.quality, drawn: amount(.drawn, drawn),
                exported: exported.map { amount(.exported, $0) })
        }
    }

    private func doubts(of flow: EnergyFlow, in range: Range<Int64>) -> [QuarterEnergy] {
        let doubted: [QuarterEnergy] = self[flow].within(range).filter { $0.doubt != nil }
        return (doubted + lacking[flow, default: []].within(range)).sorted { $0.startMs < $1.startMs }
    }
}
