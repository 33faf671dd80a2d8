import Wire

/// What becomes of operations when time passes, when a node is lost, and when the ring changes.
extension RegisterCoordinator {
    /// Ends what is past its time, and goes on with what waited for a moment.
    mutating func tickOperations(_ context: inout NodeContext) {
        refuseOverdueScans(&context)
        collisions.dropIfOver(nowMs: context.nowMs)
        distantTurns.dropUnused(nowMs: context.nowMs)
        guard operations.count > 0 else { return }
        for slot in operations.indices {
            guard let operation = operations.operation(at: slot) else { continue }
            if context.nowMs >= operation.deadlineMs || context.readWaitsForDead(operation) {
                expire(operation, &context)
                continue
            }
            switch operation.phase {
            case .pausing(let until, let purpose) where context.nowMs >= until: resume(operation, purpose, &context)
            case .pausing(.max, _) where operation.versions.isEmpty:
                // It waits for a ballot, which needs the disk; another node can do it now.
                if sendElsewhereIfWithdrawn(operation, &context) { continue }
                guard !context.store.acceptsDeletions, let reason = context.store.readOnlyReason else { continue }
                finish(operation, .failed(.readOnly, "\(context.identity.name) takes no writes: \(reason)"), &context)
            case .fanningOut where context.callsSilentNode(operation): refuseUnreachable(operation, &context)
            case .scanning where operation.scanProgress?.omitsDead == true: scanAdvanced(operation, &context)
            case .suspended(let untilMs) where context.nowMs >= untilMs: wake(operation.id, &context)
            case .reading where context.nowMs >= operation.roundStartedMs + limits.readHedgeMs:
                hedge(operation, &context)
            case .accepting, .preparing, .writingBack, .queryingBallots, .awaitingLate:
                // Round trips longer than the timeout would never be answered in time.
                let patienceMs = limits.roundTimeoutMs << UInt64(min(operation.attempts, 2))
                guard context.nowMs >= operation.roundStartedMs + patienceMs || context.isStuckOnSuspects(operation)
                else { continue }
                operation.overdue = operation.outstanding
                operation.answered |= operation.asked
                advance(operation, &context)
            default: break
            }
        }
    }

    /// Goes on with what a pause was before.
    mutating func resume(_ operation: Operation, _ purpose: Operation.Purpose, _ context: inout NodeContext) {
        if case .restart = purpose { run(operation, &context) } else { prepare(operation, purpose, &context) }
    }

    private mutating func expire(_ operation: Operation, _ context: inout NodeContext) {
        if case .awaitingLate = operation.phase {
            operation.answered |= operation.asked
            lateAnswered(operation, &context)
        } else if let answer = operation.scanProgress?.partialAnswer {
            finish(operation, .scanned(answer), &context)
        } else if operation.versions.isEmpty {
            refuseUnreachable(operation, &context)
        } else {
            finishUnknown(operation, "no quorum answered within \(context.limits.operationTimeoutMs) ms", &context)
        }
    }

    /// What was in flight to a node is lost.
    mutating func operationsLost(_ node: NodeID, _ context: inout NodeContext) {
        for slot in operations.indices {
            guard let operation = operations.operation(at: slot), let index = operation.replicas.firstIndex(of: node)
            else {
                continue
            }
            let bit: UInt64 = 1 << index
            guard operation.asked & bit != 0, operation.answered & bit == 0 else { continue }
            operation.answered |= bit
            operation.failure =
                operation.failure ?? (.noQuorum, "the connection to \(context.name(of: node)) was lost")
            if case .reading = operation.phase { hedge(operation, &context) }
            if operations.contains(operation) { advance(operation, &context) }
        }
    }

    /// Another epoch is in force: what was asked under the previous one counts no more, and every operation begins its
    /// round again among the replicas of now.
    mutating func operationsRestart(_ context: inout NodeContext) {
        for slot in operations.indices {
            guard let operation = operations.operation(at: slot) else { continue }
            if case .awaitingLate = operation.phase {
                operation.answered |= operation.asked
                lateAnswered(operation, &context)
                continue
            }
            operation.overdue = 0
            switch operation.goal {
            case .fanOut:
                finish(operation, .failed(.staleEpoch, "the ring has changed meanwhile"), &context)
                continue
            case .scan(_): if let ring = context.ring { operation.replicaSet = ReplicaSet(allOf: ring) }
            default:
                if RingRegister.isOne(operation.key) {
                    finish(operation, .failed(.staleEpoch, "the ring of this epoch has been decided"), &context)
                    continue
                }
                operation.replicaSet = context.replicaSet(of: operation.key)
            }
            switch operation.phase {
            case .queued, .pausing, .awaitingLate, .hinting, .suspended: break
            case .preparing(let purpose):
                // An answer to the old round must find nothing.
                operation.round = operations.nextRound(of: operation)
                operation.phase = .pausing(untilMs: context.nowMs, purpose)
            case .writingBack:
                operation.round = operations.nextRound(of: operation)
                operation.phase = .pausing(untilMs: context.nowMs, .read)
            case .queryingBallots, .reading, .accepting, .scanning, .fanningOut:
                operation.round = operations.nextRound(of: operation)
                operation.phase = .pausing(untilMs: context.nowMs, renewedPurpose(operation))
            }
        }
    }
}

extension RegisterCoordinator {
    /// Another ring is in force: nothing that was promised or asked under the one before counts any more.
    mutating func ringChanged(_ context: inout NodeContext) {
        promisedPaths.dropAll()
        operationsRestart(&context)
    }

    /// How much is under way.
    var gauges: [NodeStatistics.Item] {
        [
            Statistic.operationsInFlight.item(operations.count - awaitingLate),
            Statistic.operationsAwaitingLateAcks.item(awaitingLate),
        ] + pacer.gauges + memory.gauges
    }
}
