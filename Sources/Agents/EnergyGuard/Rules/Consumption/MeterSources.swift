/// A meter's energy by quarter of an hour. Both lists ascend, and leave out the quarters of which nothing is known.
package struct MeterQuarters: Equatable, Sendable {
    /// Energy drawn from the grid.
    package var drawn: [QuarterEnergy]
    /// Energy fed into the grid; empty for a meter that does not export.
    package var exported: [QuarterEnergy]
    /// The quarters between the meter's first and last sample that no source covers wholly. Each has a doubt, and no energy.
    var lacking: [EnergyFlow: [QuarterEnergy]] = [:]

    /// The time of the meter's first data ever, in milliseconds since 1970; nil if it has none, or if that lies before these lists.
    package var firstDataMs: Int64?

    fileprivate init(_ quarters: (EnergyFlow) -> [QuarterEnergy]) {
        (drawn, exported) = (quarters(.drawn), quarters(.exported))
    }

    /// The list of one direction.
    package subscript(flow: EnergyFlow) -> [QuarterEnergy] { flow == .drawn ? drawn : exported }

    /// Creates the lists, which are empty by default.
    package init(drawn: [QuarterEnergy] = [], exported: [QuarterEnergy] = []) {
        (self.drawn, self.exported) = (drawn, exported)
    }

    /// The starts of the quarters in a range that lack one direction or both, ascending.
    func lackingStartsMs(in range: Range<Int64>) -> [Int64] {
        lacking.values.flatMap { $0.within(range).map(\.startMs) }.sorted()
    }

    /// Adds the quarters of a later range.
    package mutating func append(_ later: Self) {
        drawn += later.drawn
        exported += later.exported
        lacking.merge(later.lacking, uniquingKeysWith: +)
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
        private let gaps: [Range<Int64>]?
        private let exportedGaps: [Range<Int64>]?
        private let isFromPower: Bool
        private let isEstimated: Bool

        /// `isSummed` is true if the registers were added up from the file's rows, and so have an origin of their own.
        /// `gaps` are the ascending times for which such a file has no rows; nil if its import did not record them.
        /// `exportedGaps` replace them for the export.
        package init(
            _ samples: MeterSamples, isSummed: Bool, overrides: Bool = false, gaps: [Range<Int64>]? = nil,
            exportedGaps: [Range<Int64>]? = nil,
            isFromPower: Bool = false, isEstimated: Bool = false
        ) {
            (self.isFromPower, self.isEstimated, self.exportedGaps) = (isFromPower, isEstimated, exportedGaps ?? gaps)
            (self.samples, self.isSummed, self.overrides, self.gaps) = (samples, isSummed, overrides, gaps)
        }

        fileprivate func curve(of flow: EnergyFlow) -> EnergyCurve {
            guard isSummed else { return EnergyCurve(samples[flow], opposite: samples[flow.opposite]) }
            return EnergyCurve(
                cumulative: samples[flow].samples,
                gaps: (flow == .drawn ? gaps : exportedGaps) ?? inferredGaps(of: flow), isFromPower: isFromPower,
                isEstimated: isEstimated)
        }

        /// In a gap both registers stand still, for longer than an interval or until a sample that has the next row's power.
        private func inferredGaps(of flow: EnergyFlow) -> [Range<Int64>] {
            let (own, other) = (samples[flow].samples, samples[flow.opposite].samples)
            let moving = Set(zip(other, other.dropFirst()).filter { $1.kwh > $0.kwh }.map(\.1.atMs))
            let lengthsMs = zip(own, own.dropFirst()).map { $1.atMs - $0.atMs }.sorted()
            let usualMs = max(QuarterEnergy.lengthMs, lengthsMs.dropFirst(lengthsMs.count / 2).first ?? 0)
            return own.indices.dropFirst().compactMap { index in
                let (from, to) = (own[index - 1], own[index])
                guard to.kwh == from.kwh, !moving.contains(to.atMs) else { return nil }
                let startsRow = own[index...].dropFirst().first.map {
                    to.kw > 0 && $0.kw == to.kw && ($0.kwh > to.kwh || moving.contains($0.atMs))
                }
                return startsRow == true || 2 * (to.atMs - from.atMs) > 3 * usualMs ? from.atMs..<to.atMs : nil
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
        func joinedRegister(_ flow: EnergyFlow) -> RegisterSamples {
            var register = live[flow]
            // A file with the meter's own register joins it, so that the energy between the file and its neighbours is known.
            for (rank, file) in files.enumerated() where !file.isSummed && !register.absorb(file.samples[flow]) {
                unjoined[flow, default: []].append(
                    (rank, corrections.scaling(file.curve(of: flow).quarters(in: range))))
            }
            return corrections.joiningSwaps(in: register, of: flow)
        }
        let registers = MeterSamples(drawn: joinedRegister(.drawn), exported: joinedRegister(.exported))
        var omitted: [EnergyFlow: [QuarterEnergy]] = [:]
        let shown = MeterQuarters { flow in
            let curve = EnergyCurve(registers[flow], opposite: registers[flow.opposite])
            omitted[flow] = corrections.scaling(curve.omittedQuarters(in: range))
            return corrections.scaling((flow == .drawn ? divide?(curve) : nil) ?? curve.quarters(in: range))
        }
        let own = corrections.netted(shown)
        var meter = MeterQuarters { flow in
            let separate =
                chainedSums(of: flow).map { (rank: $0.rank, quarters: $0.curve.quarters(in: range)) }
                + unjoined[flow, default: []]
            return own[flow].refined(by: separate.sorted { $0.rank < $1.rank }.flatMap(\.quarters))
                .completed(by: corrections.scaling(EnergyCurve(integrating: power, flow).quarters(in: range)))
                .overridden(by: overriding.reversed().flatMap { $0.curve(of: flow).quarters(in: range) })
                .overridden(by: corrections.statedQuarters(of: flow, in: range))
        }
        for flow in [EnergyFlow.drawn, .exported] {
            let lacking = lackingQuarters(of: flow, in: range, known: meter[flow], omitted: omitted[flow] ?? [])
            if !lacking.isEmpty { meter.lacking[flow] = lacking }
        }
        return meter
    }

    private func lackingQuarters(
        of flow: EnergyFlow, in range: Range<Int64>, known: [QuarterEnergy], omitted: [QuarterEnergy]
    ) -> [QuarterEnergy] {
        func ownSpan(_ samples: MeterSamples) -> ClosedRange<Int64>? {
            MeterSamples(drawn: samples[flow], power: flow == .drawn ? samples.power : nil).span
        }
        // A file that has a direction lacks it wherever it has only the other.
        let spans = [ownSpan(live)] + (files + overriding).map { ownSpan($0.samples) == nil ? nil : $0.samples.span }
        guard let span = ClosedRange(enclosing: spans) else { return [] }
        let lengthMs = QuarterEnergy.lengthMs
        let firstMs = (max(range.lowerBound, span.lowerBound) + lengthMs - 1) / lengthMs * lengthMs
        var known = known[...]
        return stride(from: firstMs, through: min(range.upperBound, span.upperBound) - lengthMs, by: Int(lengthMs))
            .compactMap { startMs in
                known = known.drop { $0.startMs < startMs }
                if let quarter = known.first, quarter.startMs == startMs, !quarter.isPartial { return nil }
                var quarter = QuarterEnergy(startMs: startMs, kwh: 0, start: .unknown, end: .unknown)
                let doubt = omitted.within(startMs..<startMs + 1).first?.doubt ?? .gap
                quarter.doubt = doubt
                quarter.doubt?.quality = max(.missing, doubt.quality)
                return quarter
            }
    }

    /// Returns the curves of the summed files, each with the rank of its newest import. A file that begins where another ends
    /// continues its curve, because they may meet inside a quarter.
    private func chainedSums(of flow: EnergyFlow) -> [(rank: Int, curve: EnergyCurve)] {
        let sums = files.enumerated().compactMap { rank, file in
            file.isSummed ? file.samples[flow].samples.first.map { (rank: rank, first: $0) } : nil
        }
        var chains: [(rank: Int, curves: [EnergyCurve])] = []
        var endingAt: [Int64: Int] = [:]
        for (rank, first) in sums.sorted(by: { ($0.first.atMs, $0.rank) < ($1.first.atMs, $1.rank) }) {
            let index = endingAt.removeValue(forKey: first.atMs) ?? chains.count
            if index == chains.count { chains.append((rank, [])) }
            chains[index].rank = min(chains[index].rank, rank)
            chains[index].curves.append(files[rank].curve(of: flow))
            if let last = files[rank].samples[flow].samples.last { endingAt[last.atMs] = index }
        }
        return chains.map { ($0.rank, EnergyCurve(chaining: $0.curves)) }
    }
}
