import Testing

@testable import EnergyGuard

@Suite struct WritePaceTests {
    @Test func groupsThatComeTogetherTakeTurns() {
        var schedule = WritePace.Schedule(intervalMs: 16)
        let waits = [1_000, 1_000, 1_000, 1_044].map { schedule.reserve(nowMs: $0, slackMs: 10_000) }
        #expect(waits == [0, 16, 32, 4])
    }

    @Test func aSmallGroupHoldsUpTheNextForLess() {
        var schedule = WritePace.Schedule(intervalMs: 32)
        let waits = [1.0 / 16, 1, 1].map { schedule.reserve(nowMs: 0, slackMs: 10_000, share: $0) }
        #expect(waits == [0, 2, 34])
    }

    @Test func aQuietTimeAllowsNoBurst() {
        var schedule = WritePace.Schedule(intervalMs: 16)
        let waits = [0, 60_000, 60_000].map { schedule.reserve(nowMs: $0, slackMs: 10_000) }
        #expect(waits == [0, 0, 16])
    }

    @Test func whatIsOverdueTakesNoTurnFromOthers() {
        var schedule = WritePace.Schedule(intervalMs: 16)
        let waits = [100, 16, -5, 100].map { schedule.reserve(nowMs: 0, slackMs: $0) }
        #expect(waits == [0, nil, nil, 16] && schedule.overdue == 2)
    }

    @Test func everythingIsWrittenInOrderAndTheOverdueRestAtOnce() async {
        var groups: [[Int]] = []
        await WritePace(intervalMs: 1).spread(Array(1...9), groupMax: 2, deadlineMs: { $0 < 5 ? .max : 0 }) {
            groups.append($0)
        }
        #expect(groups == [[1, 2], [3, 4], [5, 6, 7, 8, 9]])
    }
}
