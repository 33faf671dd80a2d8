import Wire

/// The energy that a meter, or a sum of meters, drew and exported in each quarter of an hour of one range.
package struct LoadProfile: Equatable, Sendable {
    /// The energy of a range.
    package struct Total: Equatable, Sendable {
        /// Drawn energy; nil if none of it is known.
        package var kwh: Double?
        /// Nil if no export was measured.
        package var exportedKwh: Double?
        /// The worst quality of any energy that the total depends on.
        package var quality: EnergyQuality

        /// False if energy may be missing or wrong, or may belong to a neighbouring range.
        package var isComplete: Bool { quality == .measured }
    }

    /// The quarter in which the most energy was drawn.
    package struct Peak: Equatable, Sendable {
        /// The quarter's mean power.
        package var kw: Double
        /// The quarter's start, in milliseconds since 1970.
        package var atMs: Int64
        /// False if quarters are missing or interpolated between readings further apart, so that the true peak may be higher.
        package var isComplete: Bool
    }

    /// The share of quarters that lie under the base load, so that a short outage does not set it.
    private static let baseLoadShare = 0.05
    /// The fewest quarters from which a base load is derived.
    private static let baseLoadQuartersMin = 8

    /// Ascending, without the quarters of which nothing is known.
    private(set) var drawn: [QuarterEnergy] = []
    private(set) var exported: [QuarterEnergy] = []
    /// The meters of the sum that have no data at all in the range.
    package private(set) var missingFloors: [Int] = []

    /// See ``MeterQuarters/lackingStartsMs(in:)``.
    private var lackingStartsMs: [Int64] = []
    /// No meter of the sum was in service before this time; nil for the sum of no meters.
    private var serviceStartMs: Int64?

    /// Creates the sum of no meters.
    init() {}

    /// Takes a meter's quarters within a range.
    init(floor: Int, drawn: [QuarterEnergy], exported: [QuarterEnergy], in range: Range<Int64>) {
        (self.drawn, self.exported) = (Array(drawn.within(range)), Array(exported.within(range)))
        if self.drawn.isEmpty, self.exported.isEmpty { missingFloors = [floor] }
        serviceStartMs = .min
    }

    /// See ``MeterTree/Entry/isReversed``.
    init(floor: Int, _ quarters: MeterQuarters, isReversed: Bool, in range: Range<Int64>) {
        let (drawn, exported) = isReversed ? (quarters.exported, quarters.drawn) : (quarters.drawn, quarters.exported)
        self.init(floor: floor, drawn: drawn, exported: exported, in: range)
        lackingStartsMs = quarters.lackingStartsMs(in: range)
    }

    /// A meter's profile as a term of a sum, which lacks nothing for the time before the meter's first data.
    func inService(fromMs: Int64?, in range: Range<Int64>) -> LoadProfile {
        guard let fromMs else { return self }
        var term = self
        term.serviceStartMs = fromMs
        if fromMs >= range.upperBound { term.missingFloors = [] }
        return term
    }

    /// Adds another meter or sum. A quarter that only one of the two knows becomes partial, unless the other was not in service yet.
    mutating func add(_ other: LoadProfile) {
        let startsMs = (own: serviceStartMs ?? .max, other: other.serviceStartMs ?? .min)
        drawn = drawn.adding(other.drawn, startsMs: startsMs)
        exported = exported.adding(other.exported, startsMs: startsMs)
        serviceStartMs = min(startsMs.own, startsMs.other)
        missingFloors += other.missingFloors
        if !other.lackingStartsMs.isEmpty { lackingStartsMs = Set(lackingStartsMs + other.lackingStartsMs).sorted() }
    }

    /// Returns the net energy that this meter measured and the meters under it did not, for the quarters that both know.
    ///
    /// The result's drawn energy is negative where the sub-meters show more. It includes sub-meters that have no data at all.
    func rest(after parts: LoadProfile) -> LoadProfile {
        var rest = LoadProfile()
        rest.missingFloors = parts.missingFloors
        guard missingFloors.isEmpty else { return rest }
        rest.drawn = drawn.adding(exported, sign: -1).adding(parts.drawn, sign: -1).adding(parts.exported)
            .filter { !$0.isPartial }
        return rest
    }

    /// Whether the meter mostly feeds in, as that of an inverter does.
    var isOfGenerator: Bool { exported.reduce(0) { $0 + $1.kwh } > 10 * drawn.reduce(0) { $0 + $1.kwh } }

    /// A generator's output, as the drawn energy of a profile.
    var output: LoadProfile {
        var output = LoadProfile()
        (output.drawn, output.missingFloors) = (exported, missingFloors)
        return output
    }

    /// Returns the part of the generators' output that this meter did not export, for the quarters that it and any generator know.
    func retained(of output: LoadProfile) -> LoadProfile {
        var retained = output
        retained.drawn = output.drawn.adding(exported, sign: -1).filter {
            let quarter = $0.startMs..<$0.startMs + 1
            return exported.within(quarter).first?.isPartial == false && !output.drawn.within(quarter).isEmpty
        }
        return retained
    }

    /// Returns drawn plus self-consumed energy; nil if the export is not measured, or shows a generator that has no meter.
    func consumption(with output: LoadProfile) -> [QuarterEnergy]? {
        let retained = retained(of: output).drawn
        // Single quarters fall below zero when the meters' clocks differ.
        let unexplainedKwh = retained.reduce(0) { $0 + max(0, -$1.kwh) }
        let explainedKwh = retained.reduce(0) { $0 + max(0, $1.kwh) }
        return !drawn.isEmpty && 20 * unexplainedKwh < explainedKwh ? drawn.adding(retained) : nil
    }

    /// Sums up a range. Completeness is judged up to `dueMs`, after which readings may still be on their way.
    func total(in range: Range<Int64>, dueMs: Int64) -> Total {
        func sum(_ quarters: [QuarterEnergy], _ range: Range<Int64>) -> Consumption {
            Consumption(summing: quarters.within(range), fromMs: range.lowerBound, toMs: range.upperBound)
        }
        let (kwh, exportedKwh) = (sum(drawn, range).kwh, sum(exported, range).kwh)
        let due = (.min..<dueMs).clamped(to: range)
        // A generator's meter may have no register of drawn energy, although a correction states 0 kWh of it.
        let leading = drawn.count < exported.count && drawn.allSatisfy { $0.kwh == 0 } ? exported : drawn
        let hasData = missingFloors.isEmpty && (kwh ?? exportedKwh) != nil && lackingStartsMs.within(due) { $0 }.isEmpty
        return Total(
            kwh: kwh, exportedKwh: exportedKwh,
            quality: max(
                hasData ? .measured : .missing, due.isEmpty ? .measured : sum(leading, due).quality,
                drawn.within(range).worstDoubt(inSumOf: kwh ?? 0),
                exported.within(range).worstDoubt(inSumOf: (kwh ?? 0) + (exportedKwh ?? 0))))
    }

    /// Finds the highest measured quarter of a range; of equal ones, the first. A meter that is read too rarely to have any gets
    /// its highest mean between two readings, which the true peak cannot be below.
    func peak(in range: Range<Int64>, dueMs: Int64) -> Peak? {
        let quarters = drawn.within(range)
        let hasMeasured = quarters.contains { $0.measuredKwh ?? 0 > 0 }
        let candidates = quarters.compactMap { quarter -> QuarterEnergy? in
            guard let kwh = hasMeasured || quarter.doubt != nil ? quarter.measuredKwh : quarter.kwh else { return nil }
            return QuarterEnergy(startMs: quarter.startMs, kwh: kwh, start: quarter.start, end: quarter.end)
        }
        guard let highest = candidates.max(by: { $0.kwh < $1.kwh - 1e-9 }) else { return nil }
        let due = drawn.within((.min..<dueMs).clamped(to: range))
        return Peak(
            kw: highest.kw, atMs: highest.startMs,
            isComplete: total(in: range, dueMs: dueMs).isComplete
                && due.allSatisfy { $0.isResolved(byGapMs: QuarterEnergy.resolvingGapMs) })
    }

    /// Returns the power that the load stays above for 95 % of the measured time, in kW.
    ///
    /// Solar generation hides load from the meter, so `atNight` restricts the result to the hours from 22:00 to 04:00.
    func baseLoadKw(atNight: Bool, zone: CivilZone) -> Double? {
        let loads = drawn.filter { quarter in
            guard quarter.isResolved(byGapMs: EnergyCurve.measuredGapMs) else { return false }
            return !atNight
                || !(4..<22).contains(CivilTime.weekdayAndHour(localMs: zone.localMs(atMs: quarter.startMs)).hour)
        }
        .map(\.kw).sorted()
        return loads.count < Self.baseLoadQuartersMin ? nil : loads[Int(Double(loads.count) * Self.baseLoadShare)]
    }
}

extension QuarterEnergy {
    fileprivate var kw: Double { kwh * 3_600_000 / Double(Self.lengthMs) }

    /// Whether the whole quarter is interpolated between readings that are at most `limitMs` apart.
    func isResolved(byGapMs limitMs: Int64) -> Bool {
        doubt == nil && start == .measured && end == .measured && gapMs ?? 0 <= limitMs
    }
}

extension QuarterEnergy.Border {
    fileprivate func worse(_ other: Self) -> Self { self == .measured || other == .unknown ? other : self }
}

extension [QuarterEnergy] {
    /// Returns the quarters that start within a range. The array must be ascending.
    func within(_ range: Range<Int64>) -> ArraySlice<QuarterEnergy> {
        within(range) { $0.startMs }
    }

    /// Merges two ascending series. An empty series is no term of the sum; otherwise a quarter that one lacks is partial.
    /// - Parameter startsMs: before its start, a series is known to have no energy.
    fileprivate func adding(
        _ others: [QuarterEnergy], sign: Double = 1, startsMs: (own: Int64, other: Int64) = (.min, .min)
    ) -> [QuarterEnergy] {
        guard !others.isEmpty else { return self }
        var sum: [QuarterEnergy] = []
        sum.reserveCapacity(Swift.max(count, others.count))
        var (own, other) = (self[...], others[...])
        while !own.isEmpty || !other.isEmpty {
            let startMs = Swift.min(own.first?.startMs ?? .max, other.first?.startMs ?? .max)
            let lacking = QuarterEnergy(startMs: startMs, kwh: 0, start: .unknown, end: .unknown)
            let neutral = QuarterEnergy(startMs: startMs, kwh: 0, start: .measured, end: .measured)
            var term =
                other.first?.startMs == startMs ? other.removeFirst() : startMs < startsMs.other ? neutral : lacking
            var quarter =
                own.first?.startMs == startMs
                ? own.removeFirst() : isEmpty || startMs < startsMs.own ? neutral : lacking
            // The quarter in which a meter began is whole if the other was in service throughout.
            if startMs < startsMs.other, startsMs.own <= startMs { term.start = .measured }
            if startMs < startsMs.own, startsMs.other <= startMs { quarter.start = .measured }
            quarter.measuredPartKwh = (quarter.measuredKwh ?? 0) + sign * (term.measuredKwh ?? 0)
            quarter.kwh += sign * term.kwh
            (quarter.start, quarter.end) = (quarter.start.worse(term.start), quarter.end.worse(term.end))
            quarter.gapMs = Swift.max(quarter.gapMs ?? 0, term.gapMs ?? 0)
            quarter.doubt = EnergyDoubt.sum(quarter.doubt, term.doubt)
            sum.append(quarter)
        }
        return sum
    }
}

extension MeterTree.Visit {
    /// Whether the meter measures a generator: the tree says so, or it is a last sub-meter with a generator's profile.
    func isGenerator(isLeaf: Bool, profiles: [LoadProfile]) -> Bool {
        isReversed || isLeaf && isBehindMeter && profiles.contains(where: \.isOfGenerator)
    }
}
