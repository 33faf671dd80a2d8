import Testing
import Wire

@testable import QueueCore

@Suite struct QueueTimesTests {
    /// A queue's keys with every time counted from `baseMs`.
    private func keys(baseMs: UInt64) -> [Key: [UInt8]] {
        func key(_ attachment: QueueAttachment) -> Key {
            QueueAttachment.Address(queue: "q", id: 1, partition: 0, attachment: attachment).key
        }
        func entry(_ offset: Offset, _ phase: QueueState.Phase, dueMs: UInt64) -> QueueState.Entry {
            .init(offset: offset, token: 7, dueMs: dueMs, copyExpiryMs: 500, attempt: 1, phase: phase)
        }
        let shelf = QueueShelf([entry(3, .delayed, dueMs: baseMs + 40), entry(4, .delayed, dueMs: baseMs + 30)])
        var state = QueueState(next: 5)
        state.window = [
            entry(0, .leased, dueMs: baseMs), entry(1, .delayed, dueMs: baseMs + 9), entry(2, .delayed, dueMs: 0),
        ]
        (state.shelves, state.lastShelfID) = ([shelf.reference(id: 9)], 9)
        (state.cutEpoch, state.rewoundMs) = (2, baseMs - 5)
        return [
            QueueKey.state(queue: "q", id: 1, partition: 0).key: state.encoded, key(.shelf(id: 9)): shelf.encoded,
            key(.reason(offset: 1, dueMs: baseMs + 9)): [1], key(.copy(offset: 1, expiryMs: 500)): [2],
            key(.shelf(id: 10)): [99], Key("user"): [3],
        ]
    }

    @Test(arguments: [-4_000, 0, 4_000] as [Int64])
    func `every deadline moves, and nothing else`(shiftMs: Int64) {
        let shifted = keys(baseMs: 10_000).map { QueueTimes.shifted($0, $1, byMs: shiftMs) }
        #expect(Dictionary(uniqueKeysWithValues: shifted) == keys(baseMs: UInt64(10_000 - shiftMs)))
    }
}
