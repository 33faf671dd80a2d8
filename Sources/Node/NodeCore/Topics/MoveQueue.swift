import DequeModule
import Wire

/// The moves that the balancer has planned. One starts when another ends.
struct MoveQueue {
    struct Move {
        let partition: PartitionBalancer.Found
        let replicas: [NodeID]
    }

    private struct Running {
        let id: PartitionID
        let sinceMs: UInt64
        /// When its configuration is read next; nil while it is read or written.
        var checkMs: UInt64?
    }

    /// A move is checked after an eighth of its age, within these bounds in milliseconds.
    private static let checkPauseMs: ClosedRange<UInt64> = 10...1_000

    private var waiting: Deque<Move> = []
    private var running: [Running] = []

    init() {}

    init(waiting: [Move], running: [PartitionID], nowMs: UInt64) {
        self.waiting = Deque(waiting)
        self.running = running.map { Running(id: $0, sinceMs: nowMs, checkMs: nowMs) }
    }

    var hasWaiting: Bool { !waiting.isEmpty }

    /// Whether a configuration is being read or written.
    var isBusy: Bool { running.contains { $0.checkMs == nil } }

    /// Returns the next move if fewer than `movesMax` run. It counts as running until `finish`.
    mutating func startNext(movesMax: Int, nowMs: UInt64) -> Move? {
        guard running.count < movesMax, let move = waiting.popFirst() else { return nil }
        running.append(Running(id: move.partition.id, sinceMs: nowMs))
        return move
    }

    /// Returns the moves whose configuration has to be read. Each is then given to `checkLater` or `finish`.
    mutating func takeDueChecks(nowMs: UInt64) -> [PartitionID] {
        let due = running.indices.filter { running[$0].checkMs ?? .max <= nowMs }
        for index in due { running[index].checkMs = nil }
        return due.map { running[$0].id }
    }

    mutating func checkLater(_ id: PartitionID, nowMs: UInt64) {
        guard let index = running.firstIndex(where: { $0.id == id }) else { return }
        let pauseMs = max((nowMs - running[index].sinceMs) / 8, Self.checkPauseMs.lowerBound)
        running[index].checkMs = nowMs + min(pauseMs, Self.checkPauseMs.upperBound)
    }

    mutating func finish(_ id: PartitionID) { running.removeAll { $0.id == id } }

    mutating func append(_ move: Move) { waiting.append(move) }

    mutating func dropWaiting() { waiting = [] }
}
