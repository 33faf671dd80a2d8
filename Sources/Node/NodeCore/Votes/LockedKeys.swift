import Wire

/// What plain operations meet at a replica whose undecided vote locks their key. To their protocol, that is only a slow message.
extension RegisterReplica {
    /// Returns true after parking or refusing a request for a locked key.
    mutating func holdIfLocked(_ message: Message, _ step: () -> ParkedStep, _ context: inout NodeContext) -> Bool {
        guard let key = message.registerKey, let vote = lock(blocking: message, on: key) else {
            if case .accept(let accept) = message { updateTurn(after: accept, &context) }
            return false
        }
        if vote.isOverdue(context) || !voter.table.park(step(), on: key, limits: context.limits.loads) {
            let detail = "an undecided transaction holds \(key.label) at \(context.identity.name)"
            context.respond(to: step(), .error(ErrorMessage(code: .noQuorum, detail: detail)))
        }
        return true
    }

    /// A comparison that a transaction has just spoiled gets a turn for its retry. So does a change that one has overtaken, whose
    /// coordinator can tell its outcome only until the next transaction commits.
    private func updateTurn(after accept: Accept, _ context: inout NodeContext) {
        let (key, turnMs) = (accept.key, context.limits.transactions.patienceMs)
        if accept.isChange, accept.cell.base != nil, voter.table.writes(key, after: accept.ballot) {
            return context.voteTurns.grantToPlainWriter(key, untilMs: context.nowMs + turnMs)
        }
        context.voteTurns.endTurn(usedBy: accept)
        guard !accept.isChange, accept.next != nil, voter.table.mentions(key) else { return }
        context.voteTurns.claimForPlainWriter(key, forMs: turnMs, nowMs: context.nowMs)
    }

    /// Wakes the requests that wait for a vote. A conditional write needs two rounds, so it also gets a turn.
    mutating func releaseRequests(behind vote: Vote, _ context: inout NodeContext) {
        let limits = context.limits.transactions
        let turnMs = min(limits.patienceMs + 2 * (context.nowMs - vote.sinceMs), limits.overdueMs / 2)
        for key in voter.table.releaseRequests(behind: vote) {
            context.voteTurns.claimForPlainWriter(key, forMs: turnMs, nowMs: context.nowMs)
        }
        context.post(.keysUnlocked)
    }

    /// Lists the locked keys of a page, even absent ones, as held by an intent under the highest ballot. The scan then reads each at a quorum.
    func markingLocks(in page: ReplicaPage, of query: RegisterQuery, endingWith last: Key?) -> ReplicaPage {
        guard case .keys(let prefix, let after, let isDescending) = query.walk, !VoteMutation.scanIgnoresLock.isOn
        else { return page }
        func precedes(_ a: Key, _ b: Key) -> Bool { isDescending ? b < a : a < b }
        let locks = voter.table.locks(under: prefix).filter { key, _ in
            (after.isEmpty || precedes(Key(after), key))
                && !(page.hasMore && last.map { precedes($0, key) } ?? true)
        }
        guard !locks.isEmpty else { return page }
        let locked = Set(locks.map(\.key))
        var items = page.items.filter { !locked.contains($0.key) }
        for (key, attempt) in locks {
            var cell = Cell(version: .zero, base: nil, content: .value([]), expiryMs: nil)
            cell.intent = Intent(attempt: attempt, slot: 0, sinceMs: 0)
            items.append(
                ReplicaPage.Item(key: key, accepted: AcceptedCell(ballot: .floor(HybridTime(.max)), cell: cell)))
        }
        items.sort { precedes($0.key, $1.key) }
        return ReplicaPage(items: Array(items.prefix(query.limit)), hasMore: page.hasMore || items.count > query.limit)
    }

    private func lock(blocking message: Message, on key: Key) -> Vote? {
        switch message {
        case .accept:
            if VoteMutation.acceptIgnoresWriteLock.isOn, voter.table.lock(on: key, forWriting: false) != nil {
                return nil
            }
            return voter.table.lock(on: key, forWriting: !VoteMutation.acceptIgnoresReadLock.isOn)
        case .replicaRead(let read) where read.consistency == .one || VoteMutation.readIgnoresLock.isOn: return nil
        case .prepare where VoteMutation.prepareIgnoresLock.isOn: return nil
        default: return voter.table.lock(on: key, forWriting: false)
        }
    }
}
