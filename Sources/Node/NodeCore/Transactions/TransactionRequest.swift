import Wire

/// A client's transaction at its coordinator, from its arrival to its response.
final class TransactionRequest {
    enum Phase {
        /// It locks nothing yet, so a partition that is down blocks no key.
        case awaitingPrimaries
        case awaitingTurn
        case attempting
        case pausing(untilMs: UInt64)
        /// It cannot run at this node, and is refused unless its idempotency key has an outcome.
        case refusing(ErrorMessage)
        /// It has committed, and the response waits for its records.
        case publishing(Transacted)
        /// The response is a stored outcome, whose replicas tell whether its records are published. Nil while they are being asked.
        case replaying(Transacted, nextQuestionMs: UInt64?)
    }

    let id: UInt64
    let body: Transact
    let keys: TransactionKeys
    let channel: ChannelID
    let startedMs: UInt64
    let sinceMs: UInt64
    /// Nil once it is answered.
    var replyTo: RequestID?
    var phase = Phase.awaitingPrimaries
    var failures = 0
    var lastFailure: ErrorMessage?
    /// The primaries that have yet to say that they take records.
    var primariesLeft = 0
    /// False if its client wants the response right after the commit.
    var waitsForRecords = true
    /// The keys on which it takes turns with the coordinator's other requests.
    var turnKeys: [Key] = []
    /// Whether it may have made a shared attempt fail, and therefore shares no other.
    var runsAlone = false
    /// Whether it was refused at its deadline while its group went on. It has no part in the commit.
    var hasLeftGroup = false
    /// The number of its attempt.
    var attempt: UInt64 = 0
    /// Whether an attempt has failed on a conflict.
    private(set) var hasMetRival = false
    /// The keys whose copies differed in its last round of votes.
    var staleKeys: [Key] = []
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
        replay = StoredOutcome.replay(stored, digest: digest)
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
        // A refused request has claimed a turn, which must not end during its pause.
        let pauseMsMax =
            error.code == .contended
            ? context.limits.transactions.patienceMs / 2 : context.limits.coordinator.retryPauseMaxMs
        let boundMs = min(pauseMsMax, 2 << UInt64(min(failures, 10)))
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
