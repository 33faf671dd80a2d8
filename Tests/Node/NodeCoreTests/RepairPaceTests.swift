import NodeCore
import Testing

@Suite struct RepairPaceTests {
    /// The milliseconds granted in each second, with so many requests in each of its ticks of 10 ms. With `orderedWorkMs` an operator asks
    /// for a repair at the beginning, which makes work for that long.
    private func granted(requestsPerTick: [Int], isOverdue: Bool = false, orderedWorkMs: UInt64? = nil) -> [UInt64] {
        var limits = CoreLimits.Repair()
        limits.repairOrderMs = 1_000
        var pace = RepairPace(limits)
        if orderedWorkMs != nil { pace.noteOrder(nowMs: 0) }
        var nowMs: UInt64 = 0
        return requestsPerTick.map { requests in
            var sum: UInt64 = 0
            for _ in 0..<100 {
                for _ in 0..<requests { pace.noteRequest() }
                if pace.tick(nowMs: nowMs, hasWork: nowMs <= orderedWorkMs ?? .max, isOverdue: isOverdue) {
                    sum += pace.sliceMs
                }
                nowMs += 10
            }
            return sum
        }
    }

    @Test func itGivesWayWhileClientsAreBusy() {
        #expect(granted(requestsPerTick: [0, 100, 5, 0, 0]) == [1_000, 25, 25, 25, 1_000])
    }

    @Test func anOperatorsRepairDoesNotGiveWayWhileItLasts() {
        #expect(granted(requestsPerTick: [100, 100, 100, 100], orderedWorkMs: 2_000) == [1_000, 1_000, 1_000, 25])
    }

    @Test func anOverdueComparisonDoesNotGiveWay() {
        #expect(granted(requestsPerTick: [100, 100], isOverdue: true) == [1_000, 1_000])
    }
}
