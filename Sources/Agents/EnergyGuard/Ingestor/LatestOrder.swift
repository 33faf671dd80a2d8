import EnergyGuardRules

/// Decides which reading of a floor is its newest.
///
/// That is the one with the latest time. One that is stamped ahead of the clock gives way to every reading that may have come after
/// it, and a clock that was set back is followed.
struct LatestOrder {
    /// Of floors whose readings come late.
    private var clocks: [Int: ReadingClock] = [:]
    private let floorsMax: Int
    /// How far ahead of the clock a stamp may be, ms.
    private let toleranceMs: Int64

    /// An order that remembers the clocks of at most `floorsMax` floors.
    init(floorsMax: Int, toleranceMs: Int64 = ReadingLimits().futureToleranceMs) {
        self.floorsMax = floorsMax
        self.toleranceMs = toleranceMs
    }

    /// Whether a reading takes the place of the floor's newest one, which is of `presentMs`. All times are ms since 1970.
    mutating func replaces(
        _ presentMs: Int64, floor: Int, timestampMs: Int64, receivedMs: Int64, nowMs: Int64
    ) -> Bool {
        if presentMs > nowMs, timestampMs <= nowMs, timestampMs > presentMs - toleranceMs { return true }
        guard timestampMs <= presentMs else {
            clocks[floor] = nil
            return true
        }
        var clock = clocks[floor] ?? ReadingClock()
        if clock.lastMs == nil { _ = clock.place(stampMs: presentMs, receivedMs: presentMs) }
        let place = clock.place(stampMs: timestampMs, receivedMs: receivedMs)
        if clocks.count >= floorsMax { clocks.removeAll(keepingCapacity: true) }
        clocks[floor] = clock
        guard case .next = place else { return false }
        clocks[floor] = nil
        return true
    }
}
