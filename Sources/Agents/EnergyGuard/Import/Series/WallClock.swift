import EnergyGuardRules
import Wire

/// Turns the local times of one meter's rows into moments. In the hour that comes twice, the order of the rows decides.
struct WallClock: Sendable {
    /// The moment of a row.
    struct Placement {
        var ms: Int64
        /// The row before turns out to belong at another moment.
        var correction: Correction?
    }

    typealias Correction = (fromMs: Int64, toMs: Int64)

    private let isNewestFirst: Bool
    private var last: (localMs: Int64, ms: Int64)?
    /// The last local midnight that a row showed as the start of its day, and whether the last row showed it again.
    private var midnight: (localMs: Int64, isRepeated: Bool)?
    /// Whether the rows have begun the repeated hour again.
    private var isInSecondPass = false
    /// Whether a time of the repeated hour has come twice.
    private var hasRepeated = false
    /// The local times of a repeated hour that has had one pass. Some files add the second at the end of the day.
    private var singlePass: ClosedRange<Int64>?
    /// Whether the rows are in such a second pass.
    private var isApart = false
    /// The offset of a local day near which clocks do not change.
    private var steady: (day: Int64, offsetMs: Int64)?

    init(isNewestFirst: Bool) { self.isNewestFirst = isNewestFirst }

    /// Returns nil for a time that the clocks skipped.
    mutating func place(_ shownMs: Int64, in zone: CivilZone) -> Placement? {
        var localMs = shownMs
        let correction = correctionOfMidnight(before: shownMs, in: zone)
        midnight?.isRepeated = false
        // Some files end a day with 00:00 of the same date.
        if !isNewestFirst, let last, localMs % CivilTime.dayMs == 0,
            (22 * 3_600_000..<CivilTime.dayMs).contains(last.localMs - localMs)
        {
            if midnight?.localMs == localMs { midnight?.isRepeated = true }
            localMs += CivilTime.dayMs
        } else if localMs % CivilTime.dayMs == 0 {
            midnight = (localMs, false)
        }
        var placement =
            steadyOffsetMs(at: localMs, in: zone).map { Placement(ms: localMs - $0) }
            ?? placeNearChange(localMs, in: zone)
        if let correction { placement?.correction = correction }
        if let placement { last = (localMs, placement.ms) }
        return placement
    }

    /// A second 00:00 of one date does not end that day if the day then begins again.
    private func correctionOfMidnight(before shownMs: Int64, in zone: CivilZone) -> Correction? {
        guard let midnight, midnight.isRepeated, let last, (midnight.localMs + 1..<last.localMs).contains(shownMs)
        else { return nil }
        return zone.moments(localMs: midnight.localMs).first.map { (fromMs: last.ms, toMs: $0) }
    }

    private mutating func steadyOffsetMs(at localMs: Int64, in zone: CivilZone) -> Int64? {
        let day = CivilTime.floorDivide(localMs, CivilTime.dayMs)
        if let steady, steady.day == day { return steady.offsetMs }
        let offset = zone.offsetSeconds(atMs: (day - 1) * CivilTime.dayMs)
        guard offset == zone.offsetSeconds(atMs: (day + 2) * CivilTime.dayMs) else { return nil }
        (steady, isInSecondPass, hasRepeated) = ((day, Int64(offset) * 1_000), false, false)
        return steady?.offsetMs
    }

    /// An interval that ends at the change may be stamped by the clock before it: 02:00 in spring, and a first 03:00 in autumn.
    private mutating func placeNearChange(_ localMs: Int64, in zone: CivilZone) -> Placement? {
        let moments = zone.moments(localMs: localMs)
        let byEarlierClock = zone.moments(localMs: localMs - 1).map { $0 + 1 }
        guard let ms = moments.first ?? byEarlierClock.first else { return nil }
        // How far the rows have advanced in their own direction; nil after a leap.
        let advanceMs = last.map { (localMs - $0.localMs) * (isNewestFirst ? -1 : 1) }.flatMap {
            abs($0) <= 3_600_000 ? $0 : nil
        }
        if advanceMs == nil { isApart = moments.count == 2 && singlePass?.contains(localMs) == true }
        if isApart, byEarlierClock.count == 2 || moments.count == 2 {
            singlePass = nil
            // The first pass has taken the later moment of the hour's end.
            return Placement(ms: moments.count == 2 ? moments[isNewestFirst ? 0 : 1] : byEarlierClock[0])
        }
        isApart = false
        if moments.count == 2 {
            let turnsBack = advanceMs ?? 0 < 0
            let correction = turnsBack ? correctionOfLast(in: zone) : nil
            isInSecondPass = isInSecondPass || turnsBack
            let isRepeat = isInSecondPass || advanceMs == 0
            hasRepeated = hasRepeated || isRepeat
            let pass =
                singlePass.flatMap { abs($0.lowerBound - localMs) < CivilTime.dayMs ? $0 : nil } ?? localMs...localMs
            singlePass = hasRepeated ? nil : min(localMs, pass.lowerBound)...max(localMs, pass.upperBound)
            return Placement(ms: moments[isRepeat == isNewestFirst ? 0 : 1], correction: correction)
        }
        if byEarlierClock.count == 2, advanceMs ?? 1 <= 0, !hasRepeated {
            defer { (isInSecondPass, hasRepeated) = (true, true) }
            return isNewestFirst
                ? Placement(ms: byEarlierClock[0]) : Placement(ms: ms, correction: correctionOfLast(in: zone))
        }
        if byEarlierClock.count < 2 { (isInSecondPass, hasRepeated) = (false, false) }
        // Rows at both 02:00 and 03:00 in spring come from a clock that does not change.
        return ms == last?.ms && localMs != last?.localMs ? nil : Placement(ms: ms)
    }

    private func correctionOfLast(in zone: CivilZone) -> Correction? {
        guard !isNewestFirst, let last, zone.moments(localMs: last.localMs).count == 1,
            let earlierMs = zone.moments(localMs: last.localMs - 1).first
        else { return nil }
        return (fromMs: last.ms, toMs: earlierMs + 1)
    }
}
