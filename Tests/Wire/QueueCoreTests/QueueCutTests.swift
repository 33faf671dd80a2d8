import Testing
import Wire

@testable import QueueCore

@Suite struct QueueCutTests {
    private func cuts(_ ends: [Offset]) -> LogCuts {
        var cuts = LogCuts()
        for (index, end) in ends.enumerated() { cuts.add(epoch: LogEpoch(index + 2), end: end) }
        return cuts
    }

    @Test func `a state follows each cut once, also one that later cuts have displaced`() {
        var state = QueueState(next: 50)
        state.follow(cuts([60]), nowMs: 1)
        #expect(state.next == 50 && state.rewoundMs == 0)
        state.follow(cuts([60, 10] + Array(repeating: 40, count: 30)), nowMs: 2)
        #expect(state.next == 10)
        state.seek(to: 70)
        state.follow(cuts([60, 10] + Array(repeating: 40, count: 30)), nowMs: 3)
        #expect(state.next == 70)
    }

    @Test func `a shelved message from beyond a cut counts as lost, and does not take a new one's place`() {
        let policy = QueuePolicy(attemptsMax: 3, backoffMs: [], isOrdered: false)
        let shelf = QueueShelf([5, 15].map { QueueState.Entry(offset: $0, dueMs: 100, phase: .delayed) })
        var (state, shelves) = (QueueState(next: 20), QueueShelves())
        shelves.insert(shelf, id: 1)
        let isShelved = state.apply(QueueShelving(id: 1, shelf: shelf, previousID: 0), policy)
        state.follow(cuts([10]), nowMs: 1)
        state.next = 30
        state.unshelve(from: shelves, policy, nowMs: 100)
        #expect(isShelved && state.window.map(\.offset) == [5] && state.lost == 1 && state.shelves.isEmpty)
    }
}
