/// A meter's energy by quarter of an hour. Both lists ascend, and leave out the quarters of which nothing is known.
package struct MeterQuarters: Equatable, Sendable {
    /// Energy drawn from the grid.
    package var drawn: [QuarterEnergy]
    /// Energy fed into the grid; empty for a meter that does not export.
    package var exported: [QuarterEnergy]

    fileprivate init(_ quarters: (EnergyFlow) -> [QuarterEnergy]) {
        (drawn, exported) = (quarters(.drawn), quarters(.exported))
    }

    /// The list of one direction.
    package subscript(flow: EnergyFlow) -> [QuarterEnergy] { flow == .drawn ? drawn : exported }

    /// Creates the lists, which are empty by default.
    package init(drawn: [QuarterEnergy] = [], exported: [QuarterEnergy] = []) {
        (self.drawn, self.exported) = (drawn, exported)
    }
}

/// Combines a meter's live samples with those of imported files, which may overlap them and each other.
///
/// Energy is never added across sources: each quarter comes from the source whose samples are closest together. Among equals, the
/// meter's own register comes first, and then the newest import. Integrated power fills in only what no register covers.
/// Overriding files, and then the energy that a user has stated, replace all of that.
package struct MeterSources: Sendable {
    /// The samples of one imported file.
    package struct File: Sendable {
        fileprivate let samples: MeterSamples
        fileprivate let isSummed: Bool
        fileprivate let overrides: Bool

        /// `isSummed` is true if the registers were added up from the file's rows, and so have an origin of their own.
        package init(_ samples: MeterSamples, isSummed: Bool, overrides: Bool = false) {
            (self.samples, self.isSummed, self.overrides) = (samples, isSummed, overrides)
        }

        /// The quarters without those for which a summed file has no row. Its registers stand still there, for longer than an
        /// interval or until a sample that has a power.
        fileprivate func coveredQuarters(of flow: EnergyFlow, in range: Range<Int64>) -> [QuarterEnergy] {
            guard isSummed else { return EnergyCurve(samples[flow]).quarters(in: range) }
            let (own, other) = (samples[flow].samples, samples[flow == .drawn ? .exported : .drawn].samples)
            let moving = Set(zip(other, other.dropFirst()).filter { $1.kwh > $0.kwh }.map(\.1.atMs))
            let lengthsMs = zip(own, own.dropFirst()).map { $1.atMs - $0.atMs }.sorted()
            let usualMs = max(QuarterEnergy.lengthMs, lengthsMs.dropFirst(lengthsMs.count / 2).first ?? 0)
            let afterGaps = own.indices.dropFirst().filter { index in
                let (from, to) = (own[index - 1], own[index])
                return to.kwh == from.kwh && !moving.contains(to.atMs)
                    && (to.kw > 0 || 2 * (to.atMs - from.atMs) > 3 * usualMs)
            }
            return zip([0] + afterGaps, afterGaps + [own.count]).flatMap {
                EnergyCurve(cumulative: Array(own[$0..<$1])).quarters(in: range)
            }
        }
    }

    private let live: MeterSamples
    private let files: [File]
    private let power: PowerSamples
    private let overriding: [File]
    private let corrections: MeterCorrections

    /// `files` are in the order of their imports, the newest first.
    package init(live: MeterSamples, files: [File] = [], corrections: MeterCorrections = MeterCorrections()) {
        (self.live, self.corrections) = (live, corrections)
        (self.files, overriding) = (files.filter { !$0.overrides }, files.filter(\.overrides))
        power = PowerSamples(live.power.samples + files.flatMap(\.samples.power.samples))
    }

    /// Returns the quarters within `range` (milliseconds since 1970). `divide` turns the meter's own register of drawn energy into
    /// quarters.
    package func quarters(in range: Range<Int64>, divide: ((EnergyCurve) -> [QuarterEnergy])? = nil) -> MeterQuarters {
        var unjoined: [EnergyFlow: [(rank: Int, quarters: [QuarterEnergy])]] = [:]
        let shown = MeterQuarters { flow in
            var register = live[flow]
            // A file with the meter's own register joins it, so that the energy between the file and its neighbours is known.
            for (rank, file) in files.enumerated() where !file.isSummed && !register.absorb(file.samples[flow]) {
                unjoined[flow, default: []].append(
                    (rank, corrections.scaling(EnergyCurve(file.samples[flow]).quarters(in: range))))
            }
            let curve = EnergyCurve(corrections.joiningSwaps(in: register, of: flow))
            return corrections.scaling((flow == .drawn ? divide?(curve) : nil) ?? curve.quarters(in: range))
        }
        let own = corrections.netted(shown)
        return MeterQuarters { flow in
            let separate =
                chainedSums(of: flow).map { (rank: $0.rank, quarters: $0.curve.quarters(in: range)) }
                + unjoined[flow, default: []]
            return own[flow].refined(by: separate.sorted { $0.rank < $1.rank }.flatMap(\.quarters))
                .completed(by: corrections.scaling(EnergyCurve(integrating: power, flow).quarters(in: range)))
                .overridden(by: overriding.reversed().flatMap { $0.coveredQuarters(of: flow, in: range) })
                .overridden(by: corrections.statedQuarters(of: flow, in: range))
        }
    }

    /// Returns the curves of the summed files, each with the rank of its newest import. A file that begins where another ends
    /// continues its curve, because they may meet inside a quarter.
    private func chainedSums(of flow: EnergyFlow) -> [(rank: Int, curve: EnergyCurve)] {
        let sums = files.enumerated().compactMap { rank, file in
            file.isSummed ? file.samples[flow].samples.first.map { (rank: rank, first: $0) } : nil
        }
        var chains: [(rank: Int, samples: [RegisterSamples.Sample])] = []
        var endingAt: [Int64: Int] = [:]
        for (rank, first) in sums.sorted(by: { ($0.first.atMs, $0.rank) < ($1.first.atMs, $1.rank) }) {
            let index = endingAt.removeValue(forKey: first.atMs) ?? chains.count
            if index == chains.count { chains.append((rank, [first])) }
            let offsetKwh = (chains[index].samples.last?.kwh ?? 0) - first.kwh
            chains[index].rank = min(chains[index].rank, rank)
            chains[index].samples += files[rank].samples[flow].samples.dropFirst().map {
                .init(atMs: $0.atMs, kwh: $0.kwh + offsetKwh)
            }
            if let last = chains[index].samples.last { endingAt[last.atMs] = index }
        }
        return chains.map { ($0.rank, EnergyCurve(cumulative: $0.samples)) }
    }
}
