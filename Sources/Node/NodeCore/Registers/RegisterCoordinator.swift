import DequeModule
import Wire

/// This node as the coordinator of register operations: ABD for quorum reads (Attiya, Bar-Noy, Dolev 1995), CASPaxos
/// for everything that depends on what is there (Rystsov 2018).
struct RegisterCoordinator {
    let limits: CoreLimits.Coordinator
    /// The operations in flight.
    var operations = OperationTable()
    /// Those of one key take turns.
    var queues: [Key: KeyQueue] = [:]
    var distantTurns = DistantTurns()
    var promisedPaths = PromisedPaths()
    var collisions = Collisions()
    /// Operations that are answered and wait for their last replicas.
    var awaitingLate = 0
    var pacer: WritePacer<OperationID>
    var loggedPacingCause: PacingCause?
    var memory: OperationMemory

    init(limits: CoreLimits) {
        self.limits = limits.coordinator
        pacer = WritePacer(limits: limits)
        memory = OperationMemory(limits: limits.memory)
    }

    /// Begins an operation, or refuses it at once.
    mutating func start(
        _ goal: Operation.Goal, key: Key, for requester: Requester, versionBound: HybridTime? = nil,
        name: UInt64 = 0,
        _ context: inout NodeContext
    ) {
        guard context.ring?.members.isEmpty == false else {
            return give(
                .failed(
                    .noRing,
                    "\(context.identity.name) has no ring yet: the cluster waits for \(context.limits.bootstrapExpect) initial members"
                ),
                to: requester, &context)
        }
        guard operations.count < min(context.limits.operationsMax, OperationTable.slotsMax) else {
            context.counters[.overloaded] += 1
            return give(
                .failed(
                    .overloaded,
                    "\(context.identity.name) coordinates \(context.limits.operationsMax) operations already: try again after a pause"
                ),
                to: requester, &context)
        }
        if let refusal = fullDiskRefusal(of: goal, key: key, for: requester, context) {
            return give(refusal, to: requester, &context)
        }
        let set: ReplicaSet
        switch goal {
        case .scan: set = context.ring.map(ReplicaSet.init(allOf:)) ?? .empty
        case .fanOut(_, let asked): set = asked
        default: set = context.replicaSet(of: key)
        }
        let isTree = if case .fanOut(.treeRequest, _) = goal { true } else { false }
        let operation = Operation(
            id: operations.nextID(), key: key, goal: goal, requester: requester, set: set, startedMs: context.nowMs,
            deadlineMs: context.nowMs + (isTree ? context.limits.treeTimeoutMs : context.limits.operationTimeoutMs))
        operation.stampMs = context.stamp().milliseconds
        (operation.versionBound, operation.name, operation.ignoresIntents) = (
            versionBound, name, context.areSlotsFinished
        )
        operations.insert(operation)
        context.operationsInFlight = operations.count
        switch goal {
        case .scan:
            context.counters[.scans] += 1
            return startScan(operation, &context)
        case .fanOut, .read(.local): return run(operation, &context)
        case .read, .deliver, .settle: context.counters[.reads] += 1
        case .write(let change, _):
            context.counters[.writes] += 1
            if case .put(let value, _, _) = change, !holdValue(bytes: value.count, for: operation, &context) { return }
        }
        if queues[key, default: KeyQueue()].enter(operation.id, operation.access) { run(operation, &context) }
    }

    /// Runs an operation whose turn it is.
    mutating func run(_ operation: Operation, _ context: inout NodeContext) {
        // `finish` must pass the turn on, even if the operation ends before its first round.
        if case .queued = operation.phase, !Mutation.earlyRefusalKeepsTurn.isOn {
            operation.phase = .pausing(untilMs: .max, .restart)
        }
        if !distantTurns.isEmpty, waitForDistantTurn(operation, &context) { return }
        if !context.voteTurns.isEmpty, waitForVoteTurn(operation, &context) { return }
        switch operation.goal {
        case .read(.local), .read(.one): readOne(operation, &context)
        case .read(.serial), .deliver, .settle: prepare(operation, .read, &context)
        case .read: read(operation, &context)
        case .write(let change, let consistency):
            guard admit(operation, change, &context) else { return }
            if change.isConditional || consistency == .serial {
                if !runFast(operation, &context) { prepare(operation, .change, &context) }
            } else if consistency == .quorum, collisions.isHot(operation.key, nowMs: context.nowMs) {
                queryBallots(operation, &context)
            } else {
                overwrite(operation, &context)
            }
        case .scan: scan(operation, &context)
        case .fanOut(let message, _):
            operation.phase = .fanningOut
            operation.answers = Array(repeating: nil, count: operation.replicas.count)
            ask(operation, message, targets: .max, &context)
            advanceIfSettled(operation, &context)
        }
    }

    // MARK: Rounds

    /// Begins a round: sends `message` to the replicas of `targets` (bits by their place in the replica set). Replicas
    /// that cannot be reached count as having failed.
    mutating func ask(_ operation: Operation, _ message: Message, targets: UInt64, _ context: inout NodeContext) {
        operation.round = operations.nextRound(of: operation)
        operation.roundStartedMs = context.nowMs
        operation.asked = 0
        operation.answered = 0
        operation.yes = 0
        operation.definite = 0
        operation.unwilling = 0
        operation.promisedNext = 0
        operation.passed = 0
        operation.failure = nil
        askMore(operation, message, targets: targets, &context)
    }

    /// Sends the present round's message to more replicas.
    mutating func askMore(_ operation: Operation, _ message: Message, targets: UInt64, _ context: inout NodeContext) {
        let request = operations.requestID(of: operation)
        let withdrawn = context.withdrawnReplicas(of: operation)
        for index in operation.replicas.indices where targets & 1 << index != 0 {
            let node = operation.replicas[index]
            operation.asked |= 1 << index
            if node == context.identity.id {
                let isForReplica = message.isOfEpoch || message.type == .subscribe
                context.post(isForReplica ? .ask(request, message) : .request(request, message))
            } else if context.peers.isConnected(node), withdrawn & 1 << index == 0 {
                context.outputs.append(.send(node, request, message))
            } else {
                // It was never sent, so no copy of it can be on its way.
                operation.answered |= 1 << index
                operation.definite |= 1 << index
                operation.failure = (.noQuorum, "\(context.name(of: node)) cannot be reached")
            }
        }
    }

    /// Takes a replica's answer to a round.
    mutating func answered(
        _ request: RequestID, by node: NodeID, _ message: Message, sentMs: UInt64, _ context: inout NodeContext
    ) {
        // Nor after the deadline, however long this node was held up: a replica that has lost its copy since it answered
        // relies on it that its answer is not counted beside later ones for long.
        guard let operation = operations.find(request), context.nowMs < operation.deadlineMs,
            let index = operation.replicas.firstIndex(of: node), operation.answered & 1 << index == 0
        else { return }
        operation.answered |= 1 << index
        operation.answeredMs = max(operation.answeredMs, sentMs)
        let bit: UInt64 = 1 << index
        if case .fanningOut = operation.phase { return fanOut(operation, index, message, &context) }
        switch message {
        case .accepted(let reply):
            operation.yes |= bit
            if reply.nextPromised { operation.promisedNext |= bit }
        case .promise(let state), .replicaState(let state):
            operation.yes |= bit
            if case .queryingBallots = operation.phase {
                let ballot = max(state.promised.witnessed, state.accepted?.ballot ?? .zero)
                operation.seen = max(operation.seen, ballot)
            }
            take(state.accepted, from: bit, operation)
            let bytes = operation.isRead ? state.accepted?.cell.contentBytes ?? 0 : 0
            guard holdValue(bytes: bytes, for: operation, &context) else { return }
        case .replicaPage(let page): operation.scanMerge?.pages[index] = page
        case .refused(let refusal):
            operation.seen = max(
                operation.seen, refusal.promised.witnessed, refusal.acceptedBallot)
            if refusal.acceptedBallot < operation.ballot || Mutation.anyRefusalDefinite.isOn {
                operation.definite |= bit
            } else {
                operation.passed |= bit
            }
        case .error(let error):
            operation.failure = (error.code, error.detail)
            if error.code == .overloaded || error.code == .readOnly { operation.unwilling |= bit }
            // The own replica has not taken it, and there is no second copy that it could still take, as on a network.
            if case .accepting = operation.phase, node == context.identity.id { operation.definite |= bit }
        default: operation.failure = (.internalError, "\(context.name(of: node)) answered with a \(message.type)")
        }
        advance(operation, &context)
    }

    private mutating func take(_ accepted: AcceptedCell?, from bit: UInt64, _ operation: Operation) {
        let newest = operation.newest?.ballot ?? .zero
        let ballot = accepted?.ballot ?? .zero
        if ballot > newest {
            operation.newest = accepted
            operation.holders = bit
        } else if ballot == newest {
            operation.holders |= bit
        }
    }

    private mutating func fanOut(_ operation: Operation, _ index: Int, _ message: Message, _ context: inout NodeContext)
    {
        if case .error(let error) = message {
            operation.failure = (error.code, error.detail)
        } else {
            operation.yes |= 1 << index
            operation.answers[index] = message
        }
        advance(operation, &context)
    }

    /// Looks at what the present round has come to.
    mutating func advance(_ operation: Operation, _ context: inout NodeContext) {
        let yes = operation.yes
        let set = operation.replicaSet
        let canStill = set.isQuorum(yes | operation.outstanding)
        switch operation.phase {
        case .reading: readAdvanced(operation, &context)
        case .scanning: scanAdvanced(operation, &context)
        case .fanningOut:
            if set.isQuorum(yes) {
                finish(operation, .answers(operation.answers), &context)
            } else if !canStill {
                refuseUnreachable(operation, &context)
            }
        case .queryingBallots:
            if set.isQuorum(yes) {
                // What is further ahead than clocks may be is not followed: below it nothing is worth proposing, and a newer
                // value found later would say nothing about what became of this one.
                let seen = operation.seen.time
                context.witness(seen)
                guard context.clock.latest >= seen else { return again(operation, .restart, &context) }
                operation.hasQueriedBallots = true
                overwrite(operation, &context)
            } else if !canStill {
                again(operation, .restart, &context)
            }
        case .writingBack(let newest):
            if set.isQuorum(operation.holders | yes) {
                finishRead(operation, newest, &context)
            } else if operation.answered != yes {
                if Mutation.readAnswersAfterRefusedWriteBack.isOn { return finish(operation, .read(newest), &context) }
                // Something stood against the write-back: only a prepare says what is true now.
                context.counters[.serialReads] += 1
                prepare(operation, .read, &context)
            }
        case .preparing(let purpose):
            if set.isQuorum(yes) {
                prepared(operation, purpose, &context)
            } else if !canStill {
                again(operation, purpose, &context)
            }
        case .accepting(let commit):
            if operation.isEnough(yes) {
                accepted(operation, commit, &context)
            } else if yes == 0, operation.answered == operation.definite, operation.outstanding != 0 {
                // Every answer so far says for certain that it was not taken: if all do, nothing has to be found out.
            } else if !operation.isEnough(yes | operation.outstanding) {
                acceptFailed(operation, commit, &context)
            }
        case .awaitingLate: lateAnswered(operation, &context)
        case .queued, .pausing, .hinting, .suspended: break
        }
    }

    // MARK: Changes

    /// Asks a majority for the highest ballot, so that the overwrite that follows is above those of its rivals.
    private mutating func queryBallots(_ operation: Operation, _ context: inout NodeContext) {
        operation.phase = .queryingBallots
        operation.seen = .zero
        ask(operation, readMessage(operation), targets: .max, &context)
        advanceIfSettled(operation, &context)
    }

    /// The one-round-trip path of an overwrite: accept under a fresh ballot, without a prepare.
    private mutating func overwrite(_ operation: Operation, _ context: inout NodeContext) {
        guard case .write(let change, _) = operation.goal else { return }
        operation.phase = .accepting(.ownWrite)
        guard operation.isEnough(reachableBits(operation, &context)) else {
            return operation.takesHints ? keepAsHints(operation, &context) : refuseUnreachable(operation, &context)
        }
        guard let ballot = context.freshBallot() else { return ballotsHeld(operation, &context) }
        guard !exceedsBound(ballot.time, of: operation) else { return refusePastBound(operation, &context) }
        guard
            case .write(let cell) = change.evaluate(
                current: nil, ballot: ballot, stampMs: operation.stampMs, context.steps)
        else {
            return finish(operation, .failed(.internalError, "an overwrite has no condition to refuse"), &context)
        }
        promisedPaths.drop(operation.key)
        propose(operation, cell, ballot: ballot, .ownWrite, &context)
    }

    mutating func propose(
        _ operation: Operation, _ cell: Cell, ballot: Ballot, _ commit: Operation.Commit, _ context: inout NodeContext
    ) {
        operation.phase = .accepting(commit)
        operation.ballot = ballot
        operation.proposal = cell
        operation.seen = .zero
        if case .ownWrite = commit, operation.versions.last != cell.version {
            operation.versions.append(cell.version)
        }
        operation.nextBallot = nextBallot(for: operation, &context) ?? .zero
        let next = operation.nextBallot == .zero ? nil : operation.nextBallot
        ask(
            operation, .accept(Accept(key: operation.key, ballot: ballot, cell: cell, next: next)), targets: .max,
            &context)
        advanceIfSettled(operation, &context)
    }

    /// Phase 1 under a fresh ballot.
    mutating func prepare(_ operation: Operation, _ purpose: Operation.Purpose, _ context: inout NodeContext) {
        guard let ballot = context.freshBallot() else { return ballotsHeld(operation, &context) }
        operation.phase = .preparing(purpose)
        if let known = operation.goal.newestKnown, ballot <= known, !Mutation.settlesBelowSeen.isOn {
            // Proposed below, the cell could be chosen, overwritten, and then found again where it was seen.
            return finish(
                operation,
                .failed(
                    .clockDrift,
                    "a replica holds a version from \(known.time.milliseconds - ballot.time.milliseconds) ms ahead of \(context.identity.name)'s clock: try again when that time has come"
                ), &context)
        }
        promisedPaths.drop(operation.key)
        operation.ballot = ballot
        operation.newest = nil
        if case .settle(let seen) = operation.goal { operation.newest = seen }
        operation.holders = 0
        operation.seen = .zero
        operation.attempts += 1
        ask(operation, .prepare(Prepare(key: operation.key, ballot: ballot)), targets: .max, &context)
        advanceIfSettled(operation, &context)
    }

    /// A quorum has promised: what follows depends on why it was asked.
    private mutating func prepared(_ operation: Operation, _ purpose: Operation.Purpose, _ context: inout NodeContext) {
        var newest = operation.newest?.cell
        if newest?.intent != nil, operation.ignoresIntents { newest?.intent = nil }
        if case .deliver(let kept) = operation.goal, kept.version > newest?.version ?? .zero {
            // Unlike an overwrite, the hint may be older than a planned cell.
            if waitForMigration(operation, at: newest, &context) { return }
            newest = kept
        }
        if let newest, let expiry = context.steps.endMs(of: newest), expiry > operation.stampMs,
            operation.answeredMs >= expiry
        {
            // The value expires while it is being looked at: judge it by a later stamp, so that it does not flicker, and
            // under a ballot from after the expiry, so that no change comes in behind that has found it alive.
            operation.stampMs = max(context.stamp().milliseconds, expiry)
            return prepare(operation, purpose, &context)
        }
        switch purpose {
        case .read:
            guard var newest = operation.cellToCommit(given: newest) else {
                return finish(operation, .read(nil), &context)
            }
            let ballot = operation.ballot
            if case .expirySweep = operation.requester { newest = newest.swept(under: ballot, context) }
            if Mutation.reacceptChangesVersion.isOn { newest.version = ballot }
            propose(
                operation, newest, ballot: ballot, .then(.read(AcceptedCell(ballot: ballot, cell: newest))), &context)
        case .change, .restart: change(operation, newest, &context)
        case .resolve:
            if Mutation.blindRetry.isOn { return change(operation, newest, &context) }
            guard context.nowMs < operation.startedMs + context.limits.resolveAgeMaxMs else {
                return finishUnknown(operation, "it is older than what replicas remember for certain", &context)
            }
            switch Resolution.judge(
                newest: newest, ours: operation.versions, areOverwrites: !operation.isConditional,
                hasQueriedBallots: operation.hasQueriedBallots)
            {
            case .applied(let version):
                guard let newest else { return finish(operation, .read(nil), &context) }
                propose(
                    operation, newest, ballot: operation.ballot, .then(.written(answer(for: version, newest))), &context
                )
            case .neverApplied: change(operation, newest, &context)
            case .unknown: finishUnknown(operation, "another write came between", &context)
            }
        }
    }

    /// Compares and proposes under a promised ballot.
    mutating func change(_ operation: Operation, _ newest: Cell?, _ context: inout NodeContext) {
        guard case .write(let change, _) = operation.goal else { return }
        if operation.isConditional, waitForMigration(operation, at: newest, &context) { return }
        var compared = newest
        if Mutation.comparesAcceptedBallots.isOn, let accepted = operation.newest {
            compared?.version = accepted.ballot
        }
        if Mutation.setComparesEpoch.isOn { compared = PartitionConfiguration.passed(compared, for: change) }
        switch change.evaluate(
            current: compared, ballot: operation.ownVersion, stampMs: operation.stampMs, context.steps)
        {
        case .write where exceedsBound(operation.ballot.time, of: operation):
            refusePastBound(operation, over: newest, &context)
        case .write(let cell)
        where operation.name != 0 && cell.version <= newest?.version ?? .zero
            && !RetryMutation.namedVersionBelowBase.isOn:
            // Versions must grow, or an old hint would bring the replaced value back. The next ballot is later.
            prepare(operation, renewedPurpose(operation), &context)
        case .write(let cell):
            if let refusal = context.claimRefusal(of: operation, writing: cell, over: newest) {
                return finish(operation, .failed(refusal.code, refusal.detail), &context)
            }
            announce(cell.version, of: operation, &context)
            propose(operation, cell, ballot: operation.ballot, .ownWrite, &context)
        case .refuse:
            context.counters[.conditionsRefused] += 1
            let current = newest?.judged(atMs: operation.stampMs, context.steps).visible
            let result = OperationResult.written(
                WriteAnswer(applied: false, version: nil, expiryMs: nil, current: current))
            // What the refusal is based on must hold at a quorum before it is reported.
            guard let newest else {
                // There is nothing to commit, so nothing keeps an earlier proposal of this operation from being found.
                return operation.versions.isEmpty
                    ? finish(operation, result, &context)
                    : finishUnknown(operation, "the value that it is based on is gone", &context)
            }
            if Mutation.refusalWithoutCommit.isOn { return finish(operation, result, &context) }
            propose(operation, newest, ballot: operation.ballot, .then(result), &context)
        }
    }

    private mutating func accepted(_ operation: Operation, _ commit: Operation.Commit, _ context: inout NodeContext) {
        rememberPath(operation, context)
        switch commit {
        case .then(.read(let accepted)): finishRead(operation, accepted, &context)
        case .then(let result): finish(operation, result, &context)
        case .ownWrite:
            guard let cell = operation.proposal else { return }
            finish(operation, .written(answer(for: cell.version, cell)), &context)
        }
    }

    /// A quorum cannot be reached by this round of accepts any more.
    private mutating func acceptFailed(_ operation: Operation, _ commit: Operation.Commit, _ context: inout NodeContext)
    {
        if operation.seen > operation.ballot { collisions.note(operation.key, nowMs: context.nowMs) }
        if case .then = commit { return again(operation, renewedPurpose(operation), &context) }
        if operation.takesHints { return keepAsHints(operation, &context) }
        if case .write(_, .all) = operation.goal {
            return finishUnknown(
                operation,
                "only \(operation.yes.nonzeroBitCount) of \(operation.replicas.count) replicas have acknowledged",
                &context
            )
        }
        if operation.definite == operation.replicaSet.all, !operation.isConditional {
            // Every replica has said for certain that it did not take it, and no copy is on its way: the version never
            // was, and may be proposed again under a ballot above what was seen.
            operation.versions.removeLast()
            // What became of earlier versions still has to be found out: written again, one of them could come back.
            return again(operation, renewedPurpose(operation), &context)
        }
        context.counters[.resolves] += 1
        again(operation, .resolve, &context)
    }

    /// How an operation goes on when its round has come to nothing: as if it began, unless it has proposed something.
    func renewedPurpose(_ operation: Operation) -> Operation.Purpose {
        operation.versions.isEmpty ? .restart : .resolve
    }

    /// Tries again after a pause that grows with the attempts and differs between proposers; not when too few replicas
    /// can be reached and take writes, and nothing has to be found out.
    mutating func again(_ operation: Operation, _ purpose: Operation.Purpose, _ context: inout NodeContext) {
        context.witness(operation.seen.time)
        if operation.versions.isEmpty {
            let willing = reachableBits(operation, &context) & ~operation.unwilling
            let isEnough = operation.needsOneCopy ? willing != 0 : operation.replicaSet.isQuorum(willing)
            if !isEnough { return refuseUnreachable(operation, &context) }
        }
        operation.attempts += 1
        let bound = min(limits.retryPauseMaxMs, 1 << UInt64(min(operation.attempts, 10)))
        let pause = 1 + context.random.next() % max(bound, 1)
        operation.phase = .pausing(untilMs: context.nowMs + pause, purpose)
        operation.asked = 0
    }

    /// The replicas that a message can be sent to.
    @inline(__always)
    func reachableBits(_ operation: Operation, _ context: inout NodeContext) -> UInt64 {
        var bits: UInt64 = 0
        for (index, node) in operation.replicas.enumerated() where context.peers.isConnected(node) {
            bits |= 1 << index
        }
        return bits
    }

    mutating func ballotsHeld(_ operation: Operation, _ context: inout NodeContext) {
        operation.phase = .pausing(untilMs: .max, renewedPurpose(operation))
        context.ceiling.hold(operation.id)
    }

    private func answer(for version: Ballot, _ cell: Cell) -> WriteAnswer {
        WriteAnswer(
            applied: true, version: cell.version == version ? version : nil,
            expiryMs: cell.version == version ? cell.expiryMs : nil, current: nil)
    }
}
