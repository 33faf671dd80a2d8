import Wire

/// Reads: a quorum's newest copy, written back where it is missing before it is reported.
extension RegisterCoordinator {
    /// Begins a quorum read. It asks a majority first, this node among them when it is a replica; the others are asked
    /// when an answer is late.
    mutating func read(_ operation: Operation, _ context: inout NodeContext) {
        operation.phase = .reading
        operation.newest = nil
        operation.holders = 0
        let set = operation.replicaSet
        var targets: UInt64 = 0
        let withdrawn = context.withdrawnReplicas(of: operation)
        let trailing = context.trailingReplicas(of: operation)
        if let own = set.nodes.firstIndex(of: context.identity.id) { targets = 1 << own & ~trailing }
        // Every node prefers the ids that follow its own. Its reads then share writes to few peers, and the load is still even.
        var candidates = reachableBits(operation, &context) & ~withdrawn & ~trailing & ~targets
        candidates &= ~context.needlessSuspects(of: operation, among: candidates | targets)
        let own = context.identity.id.rawValue
        while !set.isQuorum(targets),
            let index = set.nodes.indices.lazy.filter({ [candidates] in candidates & 1 << $0 != 0 })
                .min(by: { set.nodes[$0].rawValue &- own < set.nodes[$1].rawValue &- own })
        {
            candidates &= ~(1 << index)
            if set.gains(by: index, over: targets) { targets |= 1 << index }
        }
        guard set.isQuorum(targets) else { return refuseUnreachable(operation, &context) }
        ask(operation, readMessage(operation), targets: targets, &context)
        advanceIfSettled(operation, &context)
    }

    /// One copy, as it is: this node's own, or the first reachable replica's.
    mutating func readOne(_ operation: Operation, _ context: inout NodeContext) {
        operation.phase = .reading
        operation.newest = nil
        let isLocal = if case .read(.local) = operation.goal { true } else { false }
        let replicas = operation.replicas
        let chosen =
            isLocal || replicas.contains(context.identity.id)
            ? context.identity.id
            : replicas.first(where: context.peers.isAvailable) ?? replicas.first(where: context.peers.isConnected)
        guard let chosen else { return refuseUnreachable(operation, &context) }
        operation.replicaSet = ReplicaSet([chosen], quorum: 1)
        // This consistency tells the replica not to wait for a vote.
        ask(operation, .replicaRead(ReadRequest(key: operation.key, consistency: .one)), targets: 1, &context)
        advanceIfSettled(operation, &context)
    }

    /// Asks the replicas that were not asked yet.
    mutating func hedge(_ operation: Operation, _ context: inout NodeContext) {
        let more = operation.replicaSet.all & ~operation.asked
        guard more != 0 else { return }
        askMore(operation, readMessage(operation), targets: more, &context)
        advanceIfSettled(operation, &context)
    }

    @inline(__always)
    func readMessage(_ operation: Operation) -> Message {
        .replicaRead(ReadRequest(key: operation.key, consistency: .local))
    }

    mutating func readAdvanced(_ operation: Operation, _ context: inout NodeContext) {
        let set = operation.replicaSet
        guard set.isQuorum(operation.yes) else {
            if operation.outstanding == 0, operation.asked == set.all { again(operation, .restart, &context) }
            return
        }
        let newest = operation.newest
        if let cell = newest?.cell, let expiry = context.steps.endMs(of: cell), expiry > operation.stampMs,
            operation.answeredMs >= expiry
        {
            // A replica's clock has passed the expiry and the stamp has not: ask again with a later stamp, so that the
            // key does not flicker between readers.
            operation.stampMs = max(context.stamp().milliseconds, expiry)
            return read(operation, &context)
        }
        if let newest, newest.isExpiryInDoubt(atMs: operation.stampMs, context.steps) {
            context.counters[.serialReads] += 1
            return prepare(operation, .read, &context)
        }
        let holders = operation.holders
        guard let newest, !set.isQuorum(holders), !Mutation.readSkipsWriteBack.isOn else {
            if let newest { repairBehind(operation, newest, &context) }
            return finishRead(operation, newest, &context)
        }
        // The newest copy is not at a majority yet: written back, it is, and no later read can miss it.
        context.counters[.readRepairs] += 1
        operation.phase = .writingBack(newest)
        operation.ballot = newest.ballot
        ask(
            operation, .accept(Accept(key: operation.key, ballot: newest.ballot, cell: newest.cell, next: nil)),
            targets: set.all & ~holders, &context)
        advanceIfSettled(operation, &context)
    }

    /// Sends the newest copy to replicas that answered with an older one, though the read need not wait for them.
    private mutating func repairBehind(_ operation: Operation, _ newest: AcceptedCell, _ context: inout NodeContext) {
        let stale = operation.yes & ~operation.holders
        guard stale != 0, operation.replicas.count > 1,
            context.clock.latest.milliseconds < newest.ballot.time.milliseconds + context.limits.operationAgeMaxMs
        else { return }
        for (index, node) in operation.replicas.enumerated()
        where stale & 1 << index != 0 && node != context.identity.id {
            context.counters[.readRepairs] += 1
            context.outputs.append(
                .send(
                    node, .oneWay,
                    .accept(Accept(key: operation.key, ballot: newest.ballot, cell: newest.cell, next: nil))))
        }
    }
}

extension AcceptedCell {
    /// Whether its value has expired by a stamp, and that does not settle it yet: a change that found it alive may still be
    /// on its way, under a ballot from before the expiry. Accepted again under a later ballot by a majority, it keeps such
    /// changes out, and only then may anybody learn that there is nothing.
    func isExpiryInDoubt(atMs stampMs: UInt64, _ steps: TimeSteps) -> Bool {
        guard case .value = cell.content, let expiry = steps.endMs(of: cell) else { return false }
        return expiry <= stampMs && ballot.time.milliseconds < expiry
    }
}
