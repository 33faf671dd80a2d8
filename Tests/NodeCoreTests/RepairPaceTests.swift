import NodeCore
import Testing

@Suite struct RepairPaceTests {
    /// The milliseconds granted in each second, with so many requests in each of its ticks of 10 ms.
    private func granted(requestsPerTick: [Int], isOverdue: Bool = false) -> [UInt64] {
        var pace = RepairPace(CoreLimits.Repair())
        var nowMs: UInt64 = 0
        return requestsPerTick.map { requests in
            var sum: UInt64 = 0
            for _ in 0..<100 {
                for _ in 0..<requests { pace.noteRequest() }
                if pace.tick(nowMs: nowMs, isOverdue: isOverdue) { sum += pace.sliceMs }
                nowMs += 10
            }
            return sum
        }
    }

    @Test func itGivesWayWhileClientsAreBusy() {
        #expect(granted(requestsPerTick: [0, 100, 5, 0, 0]) == [1_000, 25, 25, 25, 1_000])
    }

    @Test func anOverdueComparisonDoesNotGiveWay() {
        #expect(granted(requestsPerTick: [100, 100], isOverdue: true) == [1_000, 1_000])
    }
}
