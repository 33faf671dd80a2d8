import Wire

/// A receive that has not returned yet. Times are local.
struct QueueWaiter {
    let id: UInt64
    /// Asks for every partition to be read after the waiter's arrival. It is 0 when the nodes' signals suffice.
    let ticket: UInt64
    /// Whether the wait is long enough to ask the nodes for signals.
    let isPatient: Bool
    /// The messages of confirmed rounds.
    private(set) var batches: [QueueBatch] = []
    private let max: Int
    private let ackWaitMs: UInt64?
    private let batching: QueueBatching
    private let deadlineMs: UInt64
    /// A waiter with a ticket gathers more messages for a moment after its first ones.
    private var gatherEndMs: UInt64 = 0
    /// Messages and their bytes, confirmed or in a round under way.
    private var count = 0
    private var bytes = 0
    private var rounds = 0
    /// Why the last round that had messages for this waiter failed.
    private var fault: QueueFault?

    init(
        id: UInt64, needsSweep: Bool, max: Int, waitMs: UInt64, ackWaitMs: UInt64?, batching: QueueBatching,
        nowMs: UInt64
    ) {
        self.id = id
        isPatient = waitMs >= QueueTuning.shortWaitMs
        ticket = needsSweep || !isPatient ? id : 0
        self.max = max
        self.ackWaitMs = ackWaitMs
        self.batching = batching
        deadlineMs = nowMs + waitMs
    }

    private var hasRoom: Bool { count < max && bytes < QueueTuning.batchBytesMax }

    /// A waiter that has messages takes more only while it gathers, so that a trickle cannot keep it from returning.
    func wantsMessages(nowMs: UInt64) -> Bool { count == 0 || hasRoom && nowMs < gatherEndMs }

    /// Whether a further deal in a partition could give the waiter a message that it has already.
    func couldRepeat(in partition: UInt32, defaultAckWaitMs: UInt64) -> Bool {
        ackWaitMs ?? defaultAckWaitMs == 0 && batches.contains { $0.partition == partition }
    }

    func claim(token: UInt64, defaultAckWaitMs: UInt64) -> QueueClaim {
        var claim = QueueClaim(
            token: token, count: max - count, bytes: QueueTuning.batchBytesMax - bytes,
            ackWaitMs: ackWaitMs ?? defaultAckWaitMs)
        (claim.hasMessages, claim.batching) = (count > 0, batching)
        return claim
    }

    mutating func beginRound(_ handouts: [QueueHandout], nowMs: UInt64) {
        if count == 0, ticket != 0 { gatherEndMs = nowMs + QueueTuning.gatherMs }
        rounds += 1
        add(handouts, times: 1)
    }

    /// A deal has ended the claim, perhaps only because its next message must go alone.
    mutating func stopGathering() { if hasRoom { gatherEndMs = 0 } }

    mutating func confirmRound(_ batch: QueueBatch) {
        rounds -= 1
        batches.append(batch)
    }

    mutating func voidRound(_ handouts: [QueueHandout], after fault: QueueFault?) {
        rounds -= 1
        add(handouts, times: -1)
        self.fault = fault
    }

    /// A message that goes alone takes all the room.
    private mutating func add(_ handouts: [QueueHandout], times: Int) {
        count += times * (handouts.first.map { QueueToken.isAlone($0.delivery.token) } == true ? max : handouts.count)
        bytes += times * handouts.reduce(0) { $0 + $1.record.encodedCount }
    }

    /// Returns when the receive is due unless something happens before. Waiters up to `drainedTicket` can get nothing more from any
    /// partition. Rounds that fail in turn must not hold a receive for ever; the messages of a later round are released.
    func dueMs(drainedTicket: UInt64, patienceMs: UInt64) -> UInt64 {
        guard rounds == 0 else { return QueueMutation.queueRoundHoldsReceive.isOn ? .max : deadlineMs + patienceMs }
        let isSwept = ticket <= drainedTicket
        if count > 0 { return isSwept || !hasRoom ? 0 : min(gatherEndMs, deadlineMs + patienceMs) }
        return isSwept ? deadlineMs : deadlineMs + patienceMs
    }

    /// An empty list would claim that there is no message, which is not known while a partition fails.
    func result(partitionFault: QueueFault?) -> Result<[QueueBatch], QueueFault> {
        guard batches.isEmpty, let fault = fault ?? partitionFault ?? (rounds > 0 ? .late : nil) else {
            return .success(batches)
        }
        return .failure(fault)
    }
}
