import Testing
import Wire

@testable import NodeCore

@Suite struct PartitionVisitsTests {
    private let all = (0..<4).map { PartitionID(topic: TopicID(1), index: $0) }

    /// All partitions have been visited, and rest until 100, 200, 300 and 400 ms.
    private func resting() -> PartitionVisits {
        var visits = PartitionVisits()
        for id in visits.takeRested(of: all, nowMs: 0) {
            visits.record(id, restsUntilMs: 100 * UInt64(id.index + 1))
        }
        return visits
    }

    @Test func `a busy partition does not disturb those that rest`() {
        var visits = resting()
        #expect(visits.dueMs == 100)
        visits.wake(.one(all[2]))
        for nowMs: UInt64 in [10, 20] {
            #expect(visits.dueMs == 0)
            #expect(visits.takeAwake(countMax: 10, nowMs: nowMs) == [all[2]])
            #expect(visits.takeRested(of: all, nowMs: nowMs) == [])
            visits.record(all[2], restsUntilMs: nil)
        }
        #expect(visits.takeRested(of: all, nowMs: 300) == [all[0], all[1]])
    }

    @Test func `partitions take turns when more are awake than a tick visits`() {
        var visits = resting()
        for id in all { visits.wake(.one(id)) }
        let first = visits.takeAwake(countMax: 3, nowMs: 10)
        for id in first { visits.record(id, restsUntilMs: nil) }
        #expect(first == Array(all[..<3]))
        #expect(visits.takeAwake(countMax: 3, nowMs: 20) == [all[3], all[0], all[1]])
    }
}
