import Wire

/// By what consumption is summed up. The raw values are the contract's words.
package enum ConsumptionPeriod: String, CaseIterable, Sendable {
    case quarter = "15m"
    case hour
    case day
    case week
    case month
    case year

    /// The least length of the period, in milliseconds.
    package var shortestMs: Int64 {
        switch self {
        case .quarter: QuarterEnergy.lengthMs
        case .hour: 3_600_000
        case .day: 23 * 3_600_000
        case .week: 167 * 3_600_000
        case .month: 28 * CivilTime.dayMs
        case .year: 365 * CivilTime.dayMs
        }
    }

    /// The beginning of the period that a moment (ms since 1970) lies in, by the clocks of a zone. Weeks begin on Monday.
    package func start(of ms: Int64, zone: CivilZone) -> Int64 {
        let local = zone.localMs(atMs: ms)
        let day = CivilTime.floorDivide(local, CivilTime.dayMs)
        let first: Int64
        switch self {
        // By distance and not by the clock: the hour that comes twice in autumn is two hours.
        case .quarter, .hour: return ms + CivilTime.floorDivide(local, shortestMs) * shortestMs - local
        case .day: first = day
        case .week: first = day - ((day + 3) % 7 + 7) % 7
        case .month: first = day - Int64(CivilTime.date(day: day).day - 1)
        case .year: first = CivilTime.days(year: CivilTime.date(day: day).year, month: 1, day: 1) ?? day
        }
        return Self.begin(ofDay: first, zone: zone)
    }

    /// The beginning of the period behind the one that begins at `startMs`.
    package func next(after startMs: Int64, zone: CivilZone) -> Int64 {
        let day = CivilTime.floorDivide(zone.localMs(atMs: startMs), CivilTime.dayMs)
        switch self {
        case .quarter, .hour: return startMs + shortestMs
        case .day: return Self.begin(ofDay: day + 1, zone: zone)
        case .week: return Self.begin(ofDay: day + 7, zone: zone)
        case .month:
            let date = CivilTime.date(day: day)
            let (year, month) = date.month == 12 ? (date.year + 1, 1) : (date.year, date.month + 1)
            return Self.begin(ofDay: CivilTime.days(year: year, month: month, day: 1) ?? day + 31, zone: zone)
        case .year:
            let year = CivilTime.date(day: day).year + 1
            return Self.begin(ofDay: CivilTime.days(year: year, month: 1, day: 1) ?? day + 366, zone: zone)
        }
    }

    /// The first moment of a day, also where clocks skip midnight.
    package static func begin(ofDay day: Int64, zone: CivilZone) -> Int64 {
        let localMs = day * CivilTime.dayMs
        return zone.moments(localMs: localMs).first ?? localMs - Int64(zone.offsetSeconds(atMs: localMs)) * 1_000
    }
}

/// Energy that a floor used in one period.
package struct Consumption: Equatable, Sendable {
    /// Its first moment, ms since 1970.
    package var fromMs: Int64
    /// The first moment behind it.
    package var toMs: Int64
    /// kWh; nil when nothing is known of the period.
    package var kwh: Double?
    /// The worst quality of any energy that the sum depends on.
    package var quality: EnergyQuality
    /// Energy fed into the grid, kWh; nil when nothing is known of it.
    package var exportedKwh: Double?

    /// Whether the energy is measured from beginning to end.
    package var isComplete: Bool { quality == .measured }

    /// Sums the quarters of one period, which are in the order of time and each there once.
    package init(summing quarters: ArraySlice<QuarterEnergy>, fromMs: Int64, toMs: Int64) {
        let kwh = quarters.reduce(0) { $0 + $1.kwh }
        // A register that has not moved and has no sample inside the period may belong to a meter that was off.
        let isSilent = kwh == 0 && quarters.count > 1 && !quarters.dropFirst().contains { $0.start == .measured }
        let isCovered =
            Int64(quarters.count) * QuarterEnergy.lengthMs == toMs - fromMs && !quarters.contains(where: \.isPartial)
        (self.fromMs, self.toMs, self.kwh) = (fromMs, toMs, quarters.isEmpty ? nil : kwh)
        quality = max(
            quarters.worstDoubt(inSumOf: kwh),
            isSilent || !isCovered ? .missing : Self.hasExactBorders(quarters) ? .measured : .estimated)
    }

    /// Sums drawn and exported energy by period: every period that touches `fromMs..<toMs`.
    package static func list(
        of meter: MeterQuarters, by period: ConsumptionPeriod, fromMs: Int64, toMs: Int64, zone: CivilZone
    ) -> [Consumption] {
        var periods = list(meter.drawn, by: period, fromMs: fromMs, toMs: toMs, zone: zone)
        let exported = list(meter.exported, by: period, fromMs: fromMs, toMs: toMs, zone: zone)
        for index in periods.indices {
            let range = periods[index].fromMs..<periods[index].toMs
            let quarters = meter.exported.within(range)
            periods[index].exportedKwh = exported[index].kwh
            periods[index].quality = max(
                periods[index].quality, meter.lackingStartsMs(in: range).isEmpty ? .measured : .missing,
                quarters.worstDoubt(inSumOf: (periods[index].kwh ?? 0) + (exported[index].kwh ?? 0)))
        }
        return periods
    }

    /// Sums up quarters, in the order of time and each once, by period: every period that touches `fromMs..<toMs`.
    package static func list(
        _ quarters: [QuarterEnergy], by period: ConsumptionPeriod, fromMs: Int64, toMs: Int64, zone: CivilZone
    ) -> [Consumption] {
        var periods: [Consumption] = []
        var startMs = period.start(of: fromMs, zone: zone)
        var index = quarters.firstIndex { $0.startMs >= startMs } ?? quarters.count
        while startMs < toMs {
            let endMs = period.next(after: startMs, zone: zone)
            let first = index
            while index < quarters.count, quarters[index].startMs < endMs { index += 1 }
            periods.append(Consumption(summing: quarters[first..<index], fromMs: startMs, toMs: endMs))
            startMs = endMs
        }
        return periods
    }

    /// Whether the sum of a period's quarters is exact. A gap inside the period does not matter, since the register counts on.
    /// Neighbours that disagree about their border come from different sources, and may not add up.
    private static func hasExactBorders(_ quarters: ArraySlice<QuarterEnergy>) -> Bool {
        quarters.first?.start == .measured && quarters.last?.end == .measured
            && zip(quarters, quarters.dropFirst()).allSatisfy { $0.end == $1.start }
    }
}

extension ArraySlice<QuarterEnergy> {
    /// The quality of the worst doubt in a sum of so many kWh; measured if there is none, or if they put under 0.5 % of a month or
    /// more at stake. In a shorter time, one misjudged hour can be more than that share.
    func worstDoubt(inSumOf kwh: Double) -> EnergyQuality {
        let doubts = compactMap(\.doubt)
        let isLong = Int64(count) * QuarterEnergy.lengthMs >= 27 * CivilTime.dayMs
        if isLong, doubts.reduce(0, { $0 + $1.stakeKwh }) < 0.005 * kwh { return .measured }
        return doubts.map(\.quality).max() ?? .measured
    }
}
