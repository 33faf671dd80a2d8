import DequeModule
import Wire

/// Which step of dealing with an intent an operation's result belongs to.
enum IntentStep {
    /// A read of a key whose writers wait for this intent.
    case probe(Key, Intent)
    /// A read of the intent's slot, perhaps for a reader that met it in this round.
    case slot(Key, Intent, reader: (id: OperationID, round: UInt32)?)
    case abort
}

/// What reads and conditional writes do when a transaction holds their key. Overwrites never get here.
extension RegisterCoordinator {
    // MARK: Reads

    /// Ends a read, unless a client would see a cell with an intent.
    mutating func finishRead(_ operation: Operation, _ accepted: AcceptedCell?, _ context: inout NodeContext) {
        guard let found = accepted, found.cell.intent != nil || found.cell.version == .zero, operation.isShown else {
            return finish(operation, .read(accepted), &context)
        }
        operation.newest = found
        switch (operation.goal, found.cell.intent) {
        case (.read(.one), _), (.read(.local), _), (_, nil): show(found.cell, to: operation, &context)
        case (_, let intent?):
            operation.hasMetIntent = true
            suspend(operation, &context)
            waiters.add(reader: operation.id, on: operation.key)
            context.inspect(intent, on: operation.key, for: (operation.id, operation.round))
        }
    }

    private mutating func show(_ cell: Cell, to operation: Operation, _ context: inout NodeContext) {
        let ballot = operation.newest?.ballot ?? .zero
        var shown = cell.visible
        // The intent tells a transaction's retry that the outcome comes from an unfinished plan.
        if case .transaction = operation.requester, let found = operation.newest?.cell, found.version != cell.version {
            shown?.intent = found.intent
        }
        finish(operation, .read(shown.map { AcceptedCell(ballot: ballot, cell: $0) }), &context)
    }

    /// A committed plan answers the read, also while a partition delays its release. Otherwise the cell that was found may be stale: an
    /// undecided attempt may be past its moment, and a void one may have just been released.
    private mutating func resolve(
        read operation: Operation, by verdict: TransactionSlot.Verdict?, _ context: inout NodeContext
    ) {
        guard let found = operation.newest?.cell else { return }
        switch verdict {
        case .committed(let plan) where !TransactionMutation.readWaitsForRelease.isOn:
            let release = plan.releases.first { $0.key == operation.key }
            let cell =
                (TransactionMutation.readIgnoresBase.isOn ? release?.planned : release?.applied(to: found)) ?? found
            // Only the replicas can settle the expiry of a planned value.
            let isUnsettled =
                cell.version != found.version && context.steps.endMs(of: cell) ?? .max <= operation.stampMs
            if !isUnsettled || TransactionMutation.readReportsPlannedExpiry.isOn {
                return show(cell, to: operation, &context)
            }
        case .undecided where TransactionMutation.readSkipsUndecided.isOn,
            .void where TransactionMutation.readTrustsFreeSlot.isOn:
            return show(found, to: operation, &context)
        default: break
        }
        let pauseMs = min((context.nowMs - operation.startedMs) / 4, limits.retryPauseMaxMs)
        operation.phase = .awaitingRelease(untilMs: context.nowMs + pauseMs)
    }

    // MARK: Writers

    /// Suspends a writer that has found an intent, or without one that would overtake others and has no reservation.
    mutating func wait(_ operation: Operation, for intent: Intent?, _ context: inout NodeContext) {
        operation.hasMetIntent = true
        if intent == nil, let version = operation.expectedVersion,
            waiters.claimReservation(of: operation.key, at: version, by: operation.id)
        {
            return run(operation, &context)
        }
        suspend(operation, &context)
        let startMs = context.wallMs - min(context.wallMs, context.nowMs - operation.startedMs)
        waiters.add(writer: operation.id, sinceMs: operation.intent?.sinceMs ?? startMs, on: operation.key)
        if let intent {
            // A hold that has overtaken the release of its own coordinator is no rival.
            if operation.intent?.attempt.node != intent.attempt.node { context.recall(operation.key, from: intent) }
            return waiters.setHolder(intent, of: operation.key, nowMs: context.nowMs)
        }
        // A hold that follows a release at once would keep the waiting readers out for ever.
        guard let next = waiters.activateWriter(on: operation.key) else { return }
        for id in waiters.readers(of: operation.key) { context.post(.wake(id)) }
        context.post(.wake(next))
    }

    /// Every cycle of waiting attempts has one that waits for an older one, so no deadlock lasts.
    mutating func tickWaiter(_ operation: Operation, untilMs: UInt64, _ context: inout NodeContext) {
        if context.nowMs >= untilMs { return wake(operation.id, &context) }
        if let next = waiters.expireReservation(of: operation.key, nowMs: context.nowMs) { context.post(.wake(next)) }
        guard !operation.isRead, let holder = waiters.holder(of: operation.key) else { return }
        let (limits, other) = (context.limits.transactions, holder.intent)
        let isYounger = operation.intent.map { (other.sinceMs, other.attempt) <= ($0.sinceMs, $0.attempt) } ?? false
        let yields =
            isYounger && context.nowMs >= max(holder.sinceMs, operation.startedMs) + limits.patienceMs
            && !TransactionMutation.youngerNeverYields.isOn
        // Holds that all yield before their first probe would leave a dead attempt's intent for ever.
        if waiters.beginProbe(of: operation.key, pauseMs: yields ? 0 : limits.probePauseMs, nowMs: context.nowMs) {
            context.start(.read(.quorum), key: operation.key, for: .intent(.probe(operation.key, other)))
        }
        if yields { giveUpWaiting(operation, &context) }
    }

    /// Ends an operation that has proposed no version.
    mutating func giveUpWaiting(_ operation: Operation, _ context: inout NodeContext) {
        let code: ErrorCode = operation.intent != nil && operation.proposal == nil ? .contended : .overloaded
        finish(
            operation, .failed(code, "a transaction holds \(operation.key.label): try again after a pause"), &context)
    }

    // MARK: Waiting and waking

    mutating func suspend(_ operation: Operation, _ context: inout NodeContext) {
        operation.round = operations.nextRound(of: operation)
        (operation.phase, operation.asked) = (.awaitingRelease(untilMs: .max), 0)
        pacer.finish(operation.id, nowMs: context.nowMs)
        leaveQueue(operation, wasQueued: false, &context)
    }

    mutating func wake(_ id: OperationID, _ context: inout NodeContext) {
        guard let operation = operations[id], case .awaitingRelease = operation.phase else { return }
        if operation.isRead { waiters.remove(id, on: operation.key) }
        (operation.phase, operation.attempts) = (.queued, 0)
        operation.stampMs = max(operation.stampMs, context.stamp().milliseconds)
        guard queues[operation.key, default: KeyQueue()].enter(id, operation.access) else { return }
        resume(operation, renewedPurpose(operation), &context)
    }

    /// Passes the key on after an operation has ended. Readers go first, because they would find the next hold undecided.
    mutating func wakeWaiters(after operation: Operation, _ result: OperationResult, _ context: inout NodeContext) {
        let key = operation.key
        if operation.hasMetIntent { waiters.remove(operation.id, on: key) }
        if result.response != nil, let cell = operation.proposal {
            waiters.setHolder(cell.intent, of: key, nowMs: context.nowMs)
            if cell.intent == nil { for id in waiters.readers(of: key) { context.post(.wake(id)) } }
        }
        if operation.expectedVersion != nil, case .written(let answer) = result, !answer.applied,
            let found = answer.current
        {
            waiters.reserve(key, at: found.version, forMs: context.limits.transactions.patienceMs, nowMs: context.nowMs)
        }
        if let next = waiters.activateWriter(on: key) { context.post(.wake(next)) }
    }

    // MARK: Intents that stay

    mutating func handle(_ step: IntentStep, _ result: OperationResult, _ context: inout NodeContext) {
        switch step {
        case .probe(let key, let awaited):
            let intent = if case .read(let accepted) = result { accepted?.cell.intent } else { awaited }
            if intent == awaited { context.inspect(awaited, on: key) } else { promisedPaths.drop(key, heldBy: awaited) }
            if let intent, intent != awaited { context.recall(key, from: intent) }
            guard waiters.holder(of: key)?.intent == awaited else { return }
            waiters.setHolder(intent, of: key, nowMs: context.nowMs)
            if let next = waiters.activateWriter(on: key) { context.post(.wake(next)) }
        case .slot(let key, let intent, let reader):
            var verdict: TransactionSlot.Verdict?
            if case .read(let accepted) = result, let slot = try? TransactionSlot(accepted?.cell) {
                verdict = slot.verdict(on: intent.attempt)
                remove(intent, from: key, ifDeadBy: verdict, slotVersion: accepted?.cell.version, &context)
            }
            guard let reader, let operation = operations[reader.id], operation.round == reader.round,
                case .awaitingRelease = operation.phase
            else { return }
            resolve(read: operation, by: verdict, &context)
        case .abort:
            if case .written(let answer) = result, answer.applied { context.counters[.transactionsAborted] += 1 }
        }
    }

    /// An abort competes with the commit for one version of the slot, so the clock only decides when it is tried.
    private mutating func remove(
        _ intent: Intent, from key: Key, ifDeadBy verdict: TransactionSlot.Verdict?, slotVersion: Ballot?,
        _ context: inout NodeContext
    ) {
        switch verdict {
        case .undecided where context.isOverdue(intent):
            if TransactionMutation.abortSkipsSlot.isOn { fallthrough }
            let slot = TransactionSlot.key(of: intent)
            guard queues[slot]?.hasWriter != true else { return }
            let aborted = TransactionSlot(attempt: intent.attempt, plan: nil)
            context.setSlot(slot, to: aborted.encoded, if: slotVersion, for: .intent(.abort))
        case .void:
            // Many waiters find the same intent, and one write is enough. They look again if another write was in the way.
            guard queues[key]?.hasWriter != true else { return }
            start(.release(ReleaseKey(key, of: intent)), key: key, for: .nobody, &context)
        default: break
        }
    }
}

extension NodeContext {
    /// Recalls the key and reads its intent's slot, and then aborts an overdue attempt or removes a void intent.
    mutating func inspect(_ intent: Intent, on key: Key, for reader: (OperationID, UInt32)? = nil) {
        recall(key, from: intent)
        start(.read(.quorum), key: TransactionSlot.key(of: intent), for: .intent(.slot(key, intent, reader: reader)))
    }

    /// Removes intents that no client meets, which would keep tombstones for ever.
    mutating func inspectOverdueIntents(in page: RegisterPage) {
        for item in page.items where hasRoomForBackgroundWork {
            if let intent = item.state.accepted?.cell.intent, isOverdue(intent) { inspect(intent, on: item.key) }
        }
    }

    fileprivate func isOverdue(_ intent: Intent) -> Bool {
        max(wallMs, clock.latest.milliseconds) >= intent.attempt.time.milliseconds + limits.transactions.overdueMs
            || isDead(intent.attempt.node)
    }
}

extension Operation {
    /// The version that a compare-and-set expects.
    var expectedVersion: Ballot? {
        switch goal {
        case .write(.put(_, _, .version(let version)), _), .write(.delete(.version(let version)), _): version
        default: nil
        }
    }

    /// Whether its result reaches a client. Repair, transfers and attempts take cells as they are.
    fileprivate var isShown: Bool {
        switch requester {
        case .client, .scan, .watchKey, .transaction(.outcome): true
        case .keySetRead: !Mutation.keyWatchSeesIntent.isOn
        case .partition, .election, .topic, .topicReview, .readerCensus, .balance, .ring, .transferPage, .transferKey,
            .watchPage, .watchSubscribe, .hint, .repairTree, .repairPage, .repairKey, .repairCollect, .expirySweep,
            .recover, .votesPage,
            .peer, .transaction, .intent, .timer, .nobody:
            false
        }
    }
}

extension Key {
    /// How an error names the key.
    var label: String { "'\(String(decoding: bytes.drop { $0 == 0 }, as: UTF8.self))'" }
}
