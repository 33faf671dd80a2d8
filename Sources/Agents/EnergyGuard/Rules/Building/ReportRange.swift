import Wire

/// The time that a report covers, and the period before it with which it is compared. All moments are in milliseconds since 1970,
/// on borders of quarters of an hour.
package struct ReportRange: Equatable, Sendable {
    /// The period with which a range is compared. The raw values are the API's words.
    package enum Comparison: String, CaseIterable, Sendable {
        case previous
        case lastYear = "last_year"
    }

    /// A meter's data may lag by this long without counting as missing: an hourly reading is the coarsest that counts as measured.
    private static let lagMs = EnergyCurve.measuredGapMs

    /// The requested time, which may extend into the future.
    package let current: Range<Int64>
    /// As many calendar months or days as ``current`` has, directly before it; the same duration if it is neither.
    package let preceding: Range<Int64>
    /// The period of the comparison: ``preceding``, or the same dates a year earlier.
    package let previous: Range<Int64>
    /// The part of ``current`` for which all meters should have reported by now.
    package let due: Range<Int64>
    /// The part of ``previous`` that corresponds to ``due`` by the calendar and the clock.
    package let previousDue: Range<Int64>
    /// The part of ``current`` that has begun.
    package let elapsed: Range<Int64>
    /// The building's time zone.
    package let zone: CivilZone

    /// Widens `fromMs..<toMs`, which must not be empty, to whole quarters.
    package init(fromMs: Int64, toMs: Int64, nowMs: Int64, zone: CivilZone, comparison: Comparison = .previous) {
        func quarter(_ ms: Int64) -> Int64 {
            CivilTime.floorDivide(ms, QuarterEnergy.lengthMs) * QuarterEnergy.lengthMs
        }
        let current = quarter(fromMs)..<quarter(toMs + QuarterEnergy.lengthMs - 1)
        preceding = Self.start(before: current, zone: zone)..<current.lowerBound
        let yearAgoMs = Self.yearBefore(current.lowerBound, zone: zone)
        let previous =
            comparison == .previous
            ? preceding : yearAgoMs..<max(yearAgoMs, Self.yearBefore(current.upperBound, zone: zone))
        let due = (.min..<quarter(nowMs - Self.lagMs)).clamped(to: current)
        (self.current, self.previous, self.due, self.zone) = (current, previous, due, zone)
        elapsed = (.min..<quarter(nowMs) + QuarterEnergy.lengthMs).clamped(to: current)
        let onClockMs = zone.localMs(atMs: due.upperBound) - zone.localMs(atMs: current.lowerBound)
        let localMs = zone.localMs(atMs: previous.lowerBound) + onClockMs
        let sameMs =
            comparison == .lastYear
            ? Self.yearBefore(due.upperBound, zone: zone)
            : zone.moments(localMs: localMs).first ?? previous.lowerBound + onClockMs
        previousDue = due == current ? previous : (.min..<quarter(sameMs)).clamped(to: previous)
    }

    /// The times to read for both periods, ascending and apart.
    package var spans: [Range<Int64>] {
        previous.upperBound < current.lowerBound ? [previous, current] : [previous.lowerBound..<current.upperBound]
    }

    /// The same date and time of day a year earlier. A 29 February has no counterpart, and shrinks to the start of 1 March.
    private static func yearBefore(_ ms: Int64, zone: CivilZone) -> Int64 {
        let localMs = zone.localMs(atMs: ms)
        let date = CivilTime.date(day: CivilTime.floorDivide(localMs, CivilTime.dayMs))
        guard let day = CivilTime.days(year: date.year - 1, month: date.month, day: date.day) else {
            return ConsumptionPeriod.begin(
                ofDay: CivilTime.days(year: date.year - 1, month: 3, day: 1) ?? 0, zone: zone)
        }
        let clockMs = localMs % CivilTime.dayMs
        return zone.moments(localMs: day * CivilTime.dayMs + clockMs).first ?? ConsumptionPeriod.begin(
            ofDay: day, zone: zone) + clockMs
    }

    /// Divides ``current`` into periods. The first and the last are cut at its ends, so that the periods add up to it.
    package func periods(_ period: ConsumptionPeriod) -> [Range<Int64>] {
        period.covering(current, zone: zone).map { $0.clamped(to: current) }
    }

    private static func start(before range: Range<Int64>, zone: CivilZone) -> Int64 {
        for unit in [ConsumptionPeriod.month, .day]
        where [range.lowerBound, range.upperBound].allSatisfy({ unit.start(of: $0, zone: zone) == $0 }) {
            return unit.covering(range, zone: zone).reduce(range.lowerBound) { startMs, _ in
                unit.start(of: startMs - 1, zone: zone)
            }
        }
        return range.lowerBound - Int64(range.count)
    }
}

extension ConsumptionPeriod {
    /// Lists the whole periods that touch a range.
    func covering(_ range: Range<Int64>, zone: CivilZone) -> [Range<Int64>] {
        var periods: [Range<Int64>] = []
        var startMs = start(of: range.lowerBound, zone: zone)
        while startMs < range.upperBound, !range.isEmpty {
            let endMs = next(after: startMs, zone: zone)
            periods.append(startMs..<endMs)
            startMs = endMs
        }
        return periods
    }
}
