import QueueCore
import Wire

/// A receive that has not returned yet. It is confined to its `QueueEngine`. Times are monotonic.
final class QueueWaiter {
    /// What the engine knows of the reads that a waiter's ticket asks for.
    struct Sweep {
        /// Waiters with a ticket up to this one can get nothing more from any partition.
        let drainedTicket: UInt64
        /// How long after its wait a waiter gives up on those reads, in milliseconds.
        let timeoutMs: UInt64
    }

    let id: UInt64
    /// Asks for every partition to be read after the waiter's arrival. It is 0 when the watch and the shared fetches suffice.
    let ticket: UInt64
    /// Whether the wait is long enough to start the watch and the shared fetches.
    let isPatient: Bool
    private let max: Int
    private let ackWaitMs: UInt64
    private let deadlineMs: UInt64
    private let gatherEndMs: UInt64
    /// Nil once the receive has returned.
    private var continuation: CheckedContinuation<Result<[QueueMessage], QueueError>, Never>?
    private var token = QueueWaiter.newToken()
    /// Messages and their bytes, confirmed or in a round under way.
    private var count = 0
    private var bytes = 0
    private var rounds = 0
    /// The messages of confirmed rounds.
    var messages: [QueueMessage] = []
    /// Why the last round that had messages for this waiter failed.
    var failure: ClientError?

    init(
        id: UInt64, needsSweep: Bool, max: Int, waitMs: UInt64, ackWaitMs: UInt64, nowMs: UInt64,
        continuation: CheckedContinuation<Result<[QueueMessage], QueueError>, Never>
    ) {
        self.id = id
        isPatient = waitMs >= QueueLimits.shortWaitMs
        ticket = needsSweep || !isPatient ? id : 0
        self.max = max
        self.ackWaitMs = ackWaitMs
        deadlineMs = nowMs + waitMs
        gatherEndMs = ticket == 0 ? 0 : nowMs + QueueLimits.gatherMs
        self.continuation = continuation
    }

    private static func newToken() -> UInt64 { .random(in: 1 ... .max) }

    var isDone: Bool { continuation == nil }
    var hasRoom: Bool { count < max && bytes < QueueLimits.batchBytesMax }

    /// A waiter that has messages takes more only while it gathers, so that a trickle cannot keep it from returning.
    func wantsMessages(nowMs: UInt64) -> Bool { count == 0 || hasRoom && nowMs < gatherEndMs }

    var claim: QueueClaim {
        QueueClaim(token: token, count: max - count, bytes: QueueLimits.batchBytesMax - bytes, ackWaitMs: ackWaitMs)
    }

    /// Counts the handouts of a round that starts, and returns their bytes. The next claim has another token.
    func reserve(_ handouts: [QueueHandout]) -> Int {
        let size = handouts.reduce(0) { $0 + $1.record.encodedCount }
        count += handouts.count
        bytes += size
        rounds += 1
        token = Self.newToken()
        return size
    }

    func confirmRound(_ confirmed: [QueueMessage]) {
        rounds -= 1
        if messages.isEmpty { messages = confirmed } else { messages += confirmed }
    }

    func voidRound(count: Int, bytes: Int) {
        rounds -= 1
        self.count -= count
        self.bytes -= bytes
    }

    /// Whether a round that has messages for this waiter is under way.
    var isInRound: Bool { rounds > 0 }

    /// Returns when the receive is due to return unless something happens before. Rounds that fail in turn on several partitions
    /// must not hold it for ever; the engine releases the messages of a round that ends later.
    func dueMs(_ sweep: Sweep) -> UInt64 {
        guard !isInRound else { return deadlineMs + sweep.timeoutMs }
        let isSwept = ticket <= sweep.drainedTicket
        if count > 0 { return isSwept || !hasRoom ? 0 : gatherEndMs }
        return isSwept ? deadlineMs : deadlineMs + sweep.timeoutMs
    }

    func resume(with result: Result<[QueueMessage], QueueError>) {
        continuation?.resume(returning: result)
        continuation = nil
    }
}
