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
    /// The number of its attempt by votes.
    var attempt: UInt64 = 0
    /// Whether an attempt has failed on a conflict.
    private(set) var hasMetRival = false
    /// The keys whose copies differed in its last round of votes.
    var staleKeys: [Key] = []
    /// When a replay asks again whether its records are published.
    var nextQuestionMs: UInt64 = 0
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

    /// Bytes of its values and records.
    var bodyBytes: Int {
        body.checks.reduce(0) { $0 + $1.value.count } + body.writes.reduce(0) { $0 + $1.value.count }
            + body.batches.reduce(0) { $0 + $1.batch.encodedCount }
    }

    /// Starts a plain read of its idempotency key, if it has one.
    func readOutcome(_ context: inout NodeContext) {
        guard let key = body.idempotency?.key else { return }
        hasReadOutcome = true
        context.start(.read(.quorum), key: key, for: .transaction(.outcome(request: id)))
    }

    func record(outcome result: OperationResult, atMs stampMs: UInt64, _ context: NodeContext) {
        guard let digest = body.idempotency?.digest, case .read(let found?) = result,
            let stored = context.steps.value(of: found.cell, atMs: stampMs)
        else { return }
        replay = StoredOutcome.replay(
            stored, digest: digest, isPending: found.cell.intent != nil && !body.batches.isEmpty)
    }

    enum FailureAction {
        case refuse(ErrorMessage)
        /// Another node may have better connections.
        case giveUp
        case retryNow
        case pause
    }

    /// Counts a failed attempt, and draws the pause before the next.
    func recordFailure(_ error: ErrorMessage, amongRequests count: Int, _ context: inout NodeContext) -> FailureAction {
        guard ![.unknownTopic, .noRing].contains(error.code) else { return .refuse(error) }
        // Other codes would tell the client something about this node or this request that is not true of them.
        let isOwn = [.contended, .overloaded, .readOnly].contains(error.code)
        lastFailure = ErrorMessage(code: isOwn ? error.code : .noQuorum, detail: error.detail)
        failures += 1
        hasMetRival = hasMetRival || error.code == .contended
        if error.code == .noQuorum, context.links.hasCuts(at: context.identity.id), failures > 1,
            !LinkMutation.coordinatorWaitsAcrossCut.isOn
        {
            return .giveUp
        }
        if channel == .own, error.code != .contended, failures > 1,
            count > context.limits.transactions.patientRequestsMax
        {
            return .refuse(lastFailure ?? error)
        }
        context.counters[.transactionRetries] += 1
        let boundMs = min(context.limits.coordinator.retryPauseMaxMs, 2 << UInt64(min(failures, 10)))
        phase = .pausing(untilMs: context.nowMs + context.random.next() % max(boundMs, 1))
        return failures == 1 && error.code == .contended && sixteenths(context) < 12 ? .retryNow : .pause
    }

    /// Responds at its deadline while its group goes on. It stays in its table until the attempt ends, whose steps may carry its id.
    func leaveGroup(with refusal: Message, _ context: inout NodeContext) {
        hasLeftGroup = true
        var response = replay ?? refusal
        if case .transacted(var outcome) = response, outcome.failures.isEmpty, !body.batches.isEmpty {
            outcome.isPending = true
            response = .transacted(outcome)
        }
        reply(response, &context)
    }

    /// Sends and counts its response, unless it has had one.
    func reply(_ response: Message, _ context: inout NodeContext) {
        guard let id = replyTo.take() else { return }
        switch response {
        case .transacted(let outcome) where outcome.isReplayed: context.counters[.transactionsReplayed] += 1
        case .transacted(let outcome) where outcome.failures.isEmpty: context.counters[.transactionsCommitted] += 1
        case .transacted: context.counters[.transactionsRefused] += 1
        default: context.counters[.transactionsFailed] += 1
        }
        context.reply(channel, id, response)
    }
}

extension NodeContext {
    /// Returns false after refusing a transaction for lack of disk space or memory.
    mutating func admits(_ body: Transact, from channel: ChannelID, _ id: RequestID, _ memory: MemoryShare) -> Bool {
        if let refusal = fullDiskRefusal(of: body) {
            reply(channel, id, .error(refusal))
            return false
        }
        let hasRoom = memory.admits(channel) && hasRoomForBackgroundWork && overloadReason == nil
        if !hasRoom {
            refuseAsOverloaded(channel, id, "\(identity.name) has no room for more transactions of this client")
        }
        return hasRoom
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
