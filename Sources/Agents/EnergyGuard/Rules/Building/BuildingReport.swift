/// Computes the figures of a node of the meter tree and of every node under it.
///
/// The caller passes the nodes of a ``MeterTree/walk(from:floors:)`` in reverse, so that each follows all nodes under it. The report
/// then holds only one sum of quarters per level of the tree, however many meters there are.
package struct BuildingReport: Sendable {
    /// The figures of one node over one range.
    package struct Figures: Equatable, Sendable {
        package var total: LoadProfile.Total
        package var peak: LoadProfile.Peak?
        /// Nil without at least two hours of readings that are at most an hour apart.
        package var baseLoadKw: Double?
        /// Nil without a tariff or without data.
        package var bill: Bill?
        /// The net energy of a meter that its sub-meters do not account for; nil for a node that lacks one of the two.
        package var rest: LoadProfile.Total?
        /// The meters without any data that make `total` or `rest` incomplete.
        package var missingFloors: [Int]
        /// Nil unless the node is a generator, or has one under it.
        package var solar: Solar?
    }

    /// What became of generated energy. All but the generation need a meter upstream that measures its export.
    package struct Solar: Equatable, Sendable {
        /// Nil if no generator has data.
        package var generatedKwh: Double?
        /// Generated and not exported.
        package var selfConsumedKwh: Double?
        /// Drawn and self-consumed energy.
        package var consumptionKwh: Double?
        /// What the self-consumed energy would have cost at the prices of its time, with taxes.
        package var saving: Double?
        /// False if a meter lacks some of the time, or the saving lacks a price.
        package var isComplete: Bool
    }

    /// The result for one node.
    package struct Row: Equatable, Sendable {
        package var visit: MeterTree.Visit
        package var current: Figures
        package var previous: Figures
        /// The relative change of drawn energy over the same part of both periods; nil unless both parts are complete.
        package var change: Double?
        /// The node's energy in each period; empty below the depth that was asked for.
        package var periods: [LoadProfile.Total] = []
        /// The rest in each period, where the node has both `periods` and a rest.
        package var restPeriods: [LoadProfile.Total] = []
        /// The meter's doubts in the current range: up to ``BuildingReport/reviewItemsMax``, those with the most at stake first.
        package var review: [ReviewItem] = []
        /// Their number without that limit.
        package var reviewCount = 0
    }

    /// The most doubts that a report lists of one meter.
    package static let reviewItemsMax = 50

    private struct Sum {
        var current = LoadProfile()
        var previous = LoadProfile()
        /// Whether any meter in or under the sum has exported energy.
        var generates = false
        /// The output of the generators in or under the sum; nil if there is none.
        var output: (current: LoadProfile, previous: LoadProfile)?
    }

    private let range: ReportRange
    private let tariffs: TariffSchedule?
    private let supply: MeterTree.Node
    private let periods: [Range<Int64>]
    private let periodsDepth: Int
    /// By depth, the sum of the nodes whose parent has not been added yet.
    private var sums: [Int: Sum] = [:]

    /// `supply` is the node that pays standing and demand charges. Nodes down to `periodsDepth` get their energy in each of `periods`.
    package init(
        range: ReportRange, tariffs: TariffSchedule?, supply: MeterTree.Node, periods: [Range<Int64>], periodsDepth: Int
    ) {
        (self.range, self.tariffs, self.supply) = (range, tariffs, supply)
        (self.periods, self.periodsDepth) = (periods, periodsDepth)
    }

    /// Adds the next node and returns its row. `quarters` are the meter's in both periods; they are ignored for a sum.
    package mutating func add(_ visit: MeterTree.Visit, quarters: MeterQuarters) -> Row {
        let below = sums.removeValue(forKey: visit.depth + 1)
        var own = below ?? Sum()
        if let floor = visit.node.floor {
            let exported = visit.isReversed ? quarters.drawn : quarters.exported
            own.current = LoadProfile(floor: floor, quarters, isReversed: visit.isReversed, in: range.current)
            own.previous = LoadProfile(floor: floor, quarters, isReversed: visit.isReversed, in: range.previous)
            own.generates = own.generates || exported.contains { $0.kwh > 0 }
            if visit.isGenerator(isLeaf: below == nil, profiles: [own.current, own.previous]) {
                own.output = (own.current.output, own.previous.output)
            }
        }
        var sum = sums.removeValue(forKey: visit.depth) ?? Sum()
        // Behind a meter, the energy from before a sub-meter's service is not absent, but unaccounted for.
        let fromMs = visit.isBehindMeter ? nil : quarters.firstDataMs
        sum.current.add(own.current.inService(fromMs: fromMs, in: range.current))
        sum.previous.add(own.previous.inService(fromMs: fromMs, in: range.previous))
        sum.generates = sum.generates || own.generates
        if let output = own.output {
            sum.output = sum.output ?? (LoadProfile(), LoadProfile())
            sum.output?.current.add(output.current)
            sum.output?.previous.add(output.previous)
        }
        sums[visit.depth] = sum

        let parts = visit.node.floor == nil ? nil : below
        let rest = parts.map { own.current.rest(after: $0.current) }
        let previousRest = parts.map { own.previous.rest(after: $0.previous) }
        func figures(
            _ profile: LoadProfile, rest: LoadProfile?, output: LoadProfile?, in period: Range<Int64>,
            elapsed: Range<Int64>
        )
            -> Figures
        {
            let dueMs = range.due.upperBound
            return Figures(
                total: profile.total(in: period, dueMs: dueMs), peak: profile.peak(in: period, dueMs: dueMs),
                baseLoadKw: profile.baseLoadKw(atNight: own.generates, zone: range.zone),
                bill: tariffs.flatMap {
                    Bill(
                        profile, tariffs: $0, in: period, elapsed: elapsed, dueMs: dueMs, zone: range.zone,
                        payer: visit.node == supply ? .supply : visit.isBehindMeter ? .subMeter : .part)
                }, rest: rest?.total(in: period, dueMs: dueMs),
                missingFloors: (profile.missingFloors + (rest?.missingFloors ?? [])).sorted(),
                solar: output.map { solar($0, behind: parts == nil || visit.isReversed ? nil : profile, in: period) })
        }
        var row = Row(
            visit: visit,
            current: figures(
                own.current, rest: rest, output: own.output?.current, in: range.current, elapsed: range.elapsed),
            previous: figures(
                own.previous, rest: previousRest, output: own.output?.previous, in: range.previous,
                elapsed: range.previous),
            change: change(of: own))
        // Only a quarter that has ended can be corrected.
        let endMs =
            range.due == range.current ? range.current.upperBound : range.elapsed.upperBound - QuarterEnergy.lengthMs
        let items = quarters.reviewItems(in: (.min..<endMs).clamped(to: range.current))
        row.review = Array(
            items.sorted { ($0.stakeKwh, $0.range.count) > ($1.stakeKwh, $1.range.count) }.prefix(Self.reviewItemsMax))
        row.reviewCount = items.count
        if visit.depth <= periodsDepth {
            // A period that has not ended is incomplete, so nothing is excused as late here.
            row.periods = periods.map { own.current.total(in: $0, dueMs: .max) }
            row.restPeriods = rest.map { rest in periods.map { rest.total(in: $0, dueMs: .max) } } ?? []
        }
        return row
    }

    private func solar(_ output: LoadProfile, behind meter: LoadProfile?, in period: Range<Int64>) -> Solar {
        let dueMs = range.due.upperBound
        let generated = output.total(in: period, dueMs: dueMs)
        var solar = Solar(generatedKwh: generated.kwh, isComplete: generated.isComplete)
        guard let meter else { return solar }
        let retained = meter.retained(of: output)
        let (used, drawn) = (retained.total(in: period, dueMs: dueMs), meter.total(in: period, dueMs: dueMs))
        // More export than generation means that a generator has no meter.
        guard let kwh = used.kwh, kwh > -0.001 else { return solar }
        let bill = tariffs.flatMap {
            Bill(retained, tariffs: $0, in: period, elapsed: period, dueMs: dueMs, zone: range.zone, payer: .subMeter)
        }
        (solar.selfConsumedKwh, solar.consumptionKwh, solar.saving) = (kwh, drawn.kwh.map { $0 + kwh }, bill?.total)
        solar.isComplete = used.isComplete && drawn.isComplete && bill?.isComplete != false
        return solar
    }

    private func change(of sum: Sum) -> Double? {
        let now = sum.current.total(in: range.due, dueMs: .max)
        let then = sum.previous.total(in: range.previousDue, dueMs: .max)
        guard now.isComplete, then.isComplete, let kwh = now.kwh, let previousKwh = then.kwh, previousKwh > 0 else {
            return nil
        }
        return kwh / previousKwh - 1
    }
}
