import Wire

/// How an operation ends, and passes its key on to the next.
extension RegisterCoordinator {
    /// Rounds whose replicas are all this node or out of reach are over as soon as they begin.
    mutating func advanceIfSettled(_ operation: Operation, _ context: inout NodeContext) {
        if operations.contains(operation), operation.outstanding == 0 { advance(operation, &context) }
    }

    mutating func refuseUnreachable(_ operation: Operation, _ context: inout NodeContext) {
        var silent: [String] = []
        var apart: [String] = []
        let late = context.lateReplicas(of: operation)
        for (place, replica) in operation.replicas.enumerated() {
            let name = context.name(of: replica)
            if replica != context.identity.id, !context.peers.isConnected(replica) {
                apart.append(name)
            } else if late & 1 << place != 0 {
                silent.append(name)
            }
        }
        let causes = [
            apart.isEmpty ? nil : "not connected: \(apart.joined(separator: ", "))",
            silent.isEmpty ? nil : "no answer in time: \(silent.joined(separator: ", "))", operation.failure?.1,
        ].compactMap(\.self)
        if let (code, detail) = operation.failure, code != .noQuorum, code != .internalError {
            return finish(operation, .failed(code, detail), &context)
        }
        context.counters[.noQuorum] += 1
        let parts = ["too few of \(operation.replicas.count) replicas answered"] + causes
        finish(operation, .failed(.noQuorum, parts.joined(separator: "; ")), &context)
    }

    mutating func finishUnknown(_ operation: Operation, _ why: String, _ context: inout NodeContext) {
        context.counters[.outcomesUnknown] += 1
        finish(operation, .failed(.outcomeUnknown, "the write may or may not take effect: \(why)"), &context)
    }

    mutating func finish(_ operation: Operation, _ result: OperationResult, _ context: inout NodeContext) {
        let wasQueued = if case .queued = operation.phase { true } else { false }
        let wasSuspended = if case .suspended = operation.phase { true } else { false }
        pacer.finish(operation.id, nowMs: context.nowMs)
        releaseMemory(of: operation, &context)
        if case .written = result { finishOverwritten(by: operation, &context) }
        if !awaitLate(operation, after: result, &context) { remove(operation, &context) }
        give(result, to: operation.requester, stampMs: operation.stampMs, &context)
        switch operation.goal {
        case .scan, .fanOut, .read(.local): return
        default: if !wasSuspended { leaveQueue(operation, wasQueued: wasQueued, &context) }
        }
        if !context.peers.distant.isEmpty, case .written(let answer) = result {
            updateDistantTurns(after: operation, answer, &context)
        }
    }

    /// Takes an operation out of its key's queue until a time, or until `wake`.
    mutating func suspend(_ operation: Operation, untilMs: UInt64, _ context: inout NodeContext) {
        operation.round = operations.nextRound(of: operation)
        (operation.phase, operation.asked) = (.suspended(untilMs: untilMs), 0)
        pacer.finish(operation.id, nowMs: context.nowMs)
        leaveQueue(operation, wasQueued: false, &context)
    }

    mutating func wake(_ id: OperationID, _ context: inout NodeContext) {
        guard let operation = operations[id], case .suspended = operation.phase else { return }
        (operation.phase, operation.attempts, operation.ignoresIntents) = (.queued, 0, context.areSlotsFinished)
        operation.stampMs = max(operation.stampMs, context.stamp().milliseconds)
        guard queues[operation.key, default: KeyQueue()].enter(id, operation.access) else { return }
        resume(operation, renewedPurpose(operation), &context)
    }

    /// An operation is over, for its replicas as well.
    mutating func remove(_ operation: Operation, _ context: inout NodeContext) {
        operations.remove(operation)
        context.operationsInFlight = operations.count
    }

    mutating func leaveQueue(_ operation: Operation, wasQueued: Bool, _ context: inout NodeContext) {
        guard let index = queues.index(forKey: operation.key) else { return }
        if wasQueued {
            queues.values[index].abandon(operation.id)
        } else {
            queues.values[index].leave(isRead: operation.isRead)
        }
        if queues.values[index].isIdle { queues.remove(at: index) } else { context.post(.serve(operation.key)) }
    }

    /// Runs the operations that are next on a key.
    mutating func serve(_ key: Key, _ context: inout NodeContext) {
        while let next = queues[key]?.next(), let operation = operations[next.id] {
            // Their versions come before the one that is written.
            operation.overwritten = next.overwritten.map { ($0, context.freshBallot()) }
            if Mutation.overwrittenAnsweredEarly.isOn { finishOverwritten(by: operation, &context) }
            resume(operation, renewedPurpose(operation), &context)
        }
        if queues[key]?.isIdle == true { queues[key] = nil }
    }

    /// Answers the overwrites that waited right before one that is written now: each of them counts as written just before it, and
    /// nobody could have read it.
    private mutating func finishOverwritten(by operation: Operation, _ context: inout NodeContext) {
        for (id, version) in operation.overwritten {
            guard let earlier = operations[id], case .write(let change, _) = earlier.goal else { continue }
            var answer = WriteAnswer(applied: true, version: version, expiryMs: nil, current: nil)
            if let version,
                case .write(let cell) = change.evaluate(
                    current: nil, ballot: version, stampMs: earlier.stampMs, context.steps)
            {
                answer.expiryMs = cell.expiryMs
            }
            queues[earlier.key]?.abandon(id)
            releaseMemory(of: earlier, &context)
            remove(earlier, &context)
            context.counters[.writesOverwritten] += 1
            give(.written(answer), to: earlier.requester, &context)
        }
        operation.overwritten = []
    }

    /// Hands a result to the requester.
    mutating func give(
        _ result: OperationResult, to requester: Requester, stampMs: UInt64 = 0, _ context: inout NodeContext
    ) {
        guard case .client(let channel, let request) = requester else {
            return context.post(.result(result, requester, stampMs: stampMs))
        }
        switch result {
        case .read(let accepted):
            let cell = accepted?.cell.judged(atMs: stampMs, context.steps)
            context.reply(channel, request, .readAnswer(ReadAnswer(cell: cell)))
        case .written(let answer): context.reply(channel, request, .writeAnswer(answer))
        case .scanned(let answer): context.reply(channel, request, .scanAnswer(answer))
        case .failed(let code, let detail): context.refuse(channel, request, code, detail)
        case .answers:
            context.refuse(channel, request, .internalError, "an internal answer reached a client's request")
        }
    }
}

extension Key {
    /// How an error names the key.
    var label: String { "'\(String(decoding: bytes.drop { $0 == 0 }, as: UTF8.self))'" }
}
