import Wire

/// A client's transaction at its coordinator, from its arrival to its response.
final class TransactionRequest {
    enum Phase {
        /// It holds nothing yet, so a partition that is down blocks no key.
        case awaitingWatermarks
        case awaitingTurn
        case awaitingSlot
        case attempting
        case pausing(untilMs: UInt64)
        /// It cannot run at this node, and is refused unless its idempotency key has an outcome.
        case refusing(ErrorMessage)
        /// It has committed, and the response waits for its records.
        case publishing(Transacted)
        /// The response is a stored outcome, and these reads tell whether its records are still deferred.
        case replaying(Transacted, readsLeft: Int)
    }

    let id: UInt64
    let body: Transact
    let keys: TransactionKeys
    let channel: ChannelID
    let startedMs: UInt64
    let sinceMs: UInt64
    /// Nil once it is answered.
    var replyTo: RequestID?
    var phase = Phase.awaitingWatermarks
    var failures = 0
    var lastFailure: ErrorMessage?
    var watermarks: [Offset] = []
    /// The primaries that have yet to report theirs. The request cannot commit before they have.
    var watermarksLeft = 0
    /// False if its client wants the response right after the commit.
    var waitsForRecords = true
    var keysToHold: [Key] = []
    /// Set while an attempt runs. It refers back to this request, so the attempt's end must clear it.
    var turn: TransactionTurn?
    /// Whether it may have made a shared attempt fail, and therefore shares no other.
    var runsAlone = false
    /// Whether it was refused at its deadline while its group went on. It has no part in the commit.
    var hasLeftGroup = false
    var heldBytes = 0
    var hasReadOutcome = false
    /// An earlier outcome of its idempotency key, which replaces any failure.
    var replay: Message?

    init(id: UInt64, _ body: Transact, _ channel: ChannelID, _ request: RequestID, _ context: NodeContext)
        throws(TransactionError)
    {
        keys = try TransactionKeys(body)
        self.id = id
        self.body = body
        self.channel = channel
        replyTo = request
        startedMs = context.nowMs
        sinceMs = context.wallMs
    }

    var attemptID: TransactionStep.Attempt { TransactionStep.Attempt(request: id, number: failures) }

    /// How much of the operation's timeout has passed.
    func sixteenths(_ context: NodeContext) -> UInt64 {
        (context.nowMs - startedMs) * 16 / context.limits.operationTimeoutMs
    }
}

/// The attempt that runs for one or more requests. Its steps carry the id of the first.
final class TransactionTurn {
    var attempt: TransactionAttempt
    let startedMs: UInt64
    /// The releases of earlier transactions that the attempt's holds carry.
    var carried: [KeyStreaks.KeptRelease]

    init(_ attempt: TransactionAttempt, carrying carried: [KeyStreaks.KeptRelease], atMs nowMs: UInt64) {
        startedMs = nowMs
        self.attempt = attempt
        self.carried = carried
    }
}
