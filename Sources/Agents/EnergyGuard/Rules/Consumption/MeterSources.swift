/// A meter's energy by quarter of an hour. Both lists ascend, and leave out the quarters of which nothing is known.
package struct MeterQuarters: Equatable, Sendable {
    /// Energy drawn from the grid.
    package var drawn: [QuarterEnergy]
    /// Energy fed into the grid; empty for a meter that does not export.
    package var exported: [QuarterEnergy]

    /// Creates the lists, which are empty by default.
    package init(drawn: [QuarterEnergy] = [], exported: [QuarterEnergy] = []) {
        (self.drawn, self.exported) = (drawn, exported)
    }
}

/// Combines a meter's live samples with those of imported files, which may overlap them and each other.
///
/// Energy is never added across sources: each quarter comes from the source whose samples are closest together. Among equals, the
/// meter's own register comes first, and then the newest import. Integrated power fills in only what no register covers.
package struct MeterSources: Sendable {
    /// The samples of one imported file.
    package struct File: Sendable {
        fileprivate let samples: MeterSamples
        fileprivate let isSummed: Bool

        /// `isSummed` is true if the registers were added up from the file's rows, and so have an origin of their own.
        package init(_ samples: MeterSamples, isSummed: Bool) { (self.samples, self.isSummed) = (samples, isSummed) }
    }

    private let live: MeterSamples
    private let files: [File]
    private let power: PowerSamples

    /// `files` are in the order of their imports, the newest first.
    package init(live: MeterSamples, files: [File] = []) {
        (self.live, self.files) = (live, files)
        power = PowerSamples(live.power.samples + files.flatMap(\.samples.power.samples))
    }

    /// Returns the quarters within `range` (milliseconds since 1970). `divide` turns the meter's own register into quarters.
    package func quarters(
        of flow: EnergyFlow, in range: Range<Int64>, divide: ((EnergyCurve) -> [QuarterEnergy])? = nil
    ) -> [QuarterEnergy] {
        var register = live[flow]
        var separate = chainedSums(of: flow)
        // A file with the meter's own register joins it, so that the energy between the file and its neighbours is known.
        for (rank, file) in files.enumerated() where !file.isSummed && !register.absorb(file.samples[flow]) {
            separate.append((rank, EnergyCurve(file.samples[flow])))
        }
        let curve = EnergyCurve(register)
        return (divide?(curve) ?? curve.quarters(in: range))
            .refined(by: separate.sorted { $0.rank < $1.rank }.flatMap { $0.curve.quarters(in: range) })
            .completed(by: EnergyCurve(integrating: power, flow).quarters(in: range))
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
