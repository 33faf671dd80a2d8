import Wire

/// By what consumption is summed up. The raw values are the contract's words.
package enum ConsumptionPeriod: String, CaseIterable, Sendable {
    case hour
    case day
    case week
    case month

    /// The beginning of the period that a moment (ms since 1970) lies in, by the clocks of a zone. Weeks begin on Monday.
    package func start(of ms: Int64, zone: CivilZone) -> Int64 {
        let local = zone.localMs(atMs: ms)
        if self == .hour {
            // By distance and not by the clock: the hour that comes twice in autumn is two hours.
            let into = CivilTime.floorDivide(local, 3_600_000) * 3_600_000 - local
            return ms + into
        }
        let day = CivilTime.floorDivide(local, CivilTime.dayMs)
        let first: Int64
        switch self {
        case .hour, .day: first = day
        case .week: first = day - ((day + 3) % 7 + 7) % 7
        case .month: first = day - Int64(CivilTime.date(day: day).day - 1)
        }
        return Self.begin(ofDay: first, zone: zone)
    }

    /// The beginning of the period behind the one that begins at `startMs`.
    package func next(after startMs: Int64, zone: CivilZone) -> Int64 {
        if self == .hour { return startMs + 3_600_000 }
        let day = CivilTime.floorDivide(zone.localMs(atMs: startMs), CivilTime.dayMs)
        switch self {
        case .hour, .day: return Self.begin(ofDay: day + 1, zone: zone)
        case .week: return Self.begin(ofDay: day + 7, zone: zone)
        case .month:
            let date = CivilTime.date(day: day)
            let (year, month) = date.month == 12 ? (date.year + 1, 1) : (date.year, date.month + 1)
            return Self.begin(ofDay: CivilTime.days(year: year, month: month, day: 1) ?? day + 31, zone: zone)
        }
    }

    /// The first moment of a day, also where clocks skip midnight.
    private static func begin(ofDay day: Int64, zone: CivilZone) -> Int64 {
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
    /// Whether the meter reported from beginning to end.
    package var isComplete: Bool

    /// What was used in a period.
    package init(fromMs: Int64, toMs: Int64, kwh: Double?, isComplete: Bool) {
        self.fromMs = fromMs
        self.toMs = toMs
        self.kwh = kwh
        self.isComplete = isComplete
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
            let inside = quarters[first..<index]
            let kwh = inside.reduce(0) { $0 + $1.kwh }
            // A meter that said nothing at all and stands where it stood was off, or nobody has brought in what it measured.
            let isSilent = kwh == 0 && !inside.dropFirst().contains { $0.start == .measured }
            periods.append(
                Consumption(
                    fromMs: startMs, toMs: endMs, kwh: inside.isEmpty ? nil : kwh,
                    isComplete: !isSilent && isComplete(inside, fromMs: startMs, toMs: endMs)))
            startMs = endMs
        }
        return periods
    }

    /// Whether the sum of a period's quarters is exact. A gap inside the period does not matter, since the register counts on.
    /// Neighbours that disagree about their border come from different sources, and may not add up.
    private static func isComplete(_ quarters: ArraySlice<QuarterEnergy>, fromMs: Int64, toMs: Int64) -> Bool {
        Int64(quarters.count) * QuarterEnergy.lengthMs == toMs - fromMs
            && quarters.first?.start == .measured && quarters.last?.end == .measured
            && !quarters.contains(where: \.isPartial)
            && zip(quarters, quarters.dropFirst()).allSatisfy { $0.end == $1.start }
    }
}
