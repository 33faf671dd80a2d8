import QueueCore
import Wire

/// What a `QueueEngine` knows and does in one partition. It is confined to that actor. Times are monotonic unless stated.
final class QueueLane {
    /// A command that waits for a round.
    struct Pending {
        let command: QueueCommand
        /// Nil when no caller waits for the result.
        let settlement: QueueSettlement?
        /// The index in the caller's request of each delivery.
        let places: [Int]
        let deadlineMs: UInt64
        /// The error of an earlier round that may have applied the command.
        var doubt: ClientError?
    }

    /// The round under way, with the waiters that get its handouts and their tokens.
    struct Flight {
        let round: QueueRound
        let commands: [Pending]
        let takers: [(waiter: QueueWaiter, token: UInt64, bytes: Int)]
        let startedMs: UInt64
    }

    /// Why the last deal left a claim unfilled. It holds until the state or the records change.
    struct Exhaustion {
        let missing: Offset?
        /// In cluster time.
        let nextDueMs: UInt64?
    }

    let index: UInt32
    let key: Key
    var register: QueueRegister
    var records = QueueRecords()
    /// Whether the register was read at least once.
    var isLoaded = false
    var exhaustion: Exhaustion?
    /// The first record that the last deal lacked, even if later records filled its claims. Unless it is loaded, a retry would wait
    /// behind the whole backlog.
    var skipped: Offset?

    var commands: [Pending] = []
    var flight: Flight?
    var turns = TransactionTurns<TransactionCaller>()
    var writesInARow = 0
    /// No round starts before this time.
    var roundsResumeMs: UInt64 = 0
    var roundBackoff = Backoff(pauseMs: QueueLimits.retryPauseMs)

    /// Whether a refresh, or a fetch that does not wait, is under way.
    var isReading = false
    /// The shared fetch that waits at the end of the log.
    var poll: Task<Void, Never>?
    /// The last failure of the register or the log. A successful refresh clears it.
    var failure: ClientError?
    /// No read starts before this time.
    var readsResumeMs: UInt64 = 0
    var readBackoff = Backoff(pauseMs: QueueLimits.retryPauseMs)

    /// The newest ticket that had been issued when the last finished refresh began.
    var refreshedTicket: UInt64 = 0
    /// Waiters with a ticket up to this one can get nothing more from this partition.
    var drainedTicket: UInt64 = 0

    init(index: UInt32, queue: String, definition: QueueDefinition) {
        self.index = index
        key = QueueKey.state(queue: queue, id: definition.id, partition: index).key
        register = QueueRegister(initial: definition.initialState(of: index))
    }

    /// Whether there is nothing to hand out, as far as the last fetch and the cached state tell.
    var isDrained: Bool { exhaustion.map { $0.missing ?? .max >= records.highWatermark } ?? false }

    /// The offset to fetch without waiting: a record that a deal has missed, or else the read-ahead for the next batch.
    func offsetToLoad(cacheBytesMax: Int) -> Offset? {
        if let missing = exhaustion?.missing, missing < records.highWatermark { return missing }
        if let skipped, skipped >= records.firstOffset, skipped < records.highWatermark,
            records.records(from: skipped) == nil
        {
            return skipped
        }
        guard let flight, !flight.takers.isEmpty, records.bytes <= cacheBytesMax / 2 else { return nil }
        let next = flight.round.state.next
        let end = records.firstMissing(from: next)
        let isLow = end - next < Offset(QueueLimits.batchMax / 2)
        return isLow && end < records.highWatermark ? end : nil
    }

    func fail(_ error: ClientError, nowMs: UInt64) {
        failure = error
        readsResumeMs = nowMs + readBackoff.nextMs()
    }
}
