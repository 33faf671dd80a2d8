import Wire

extension RegisterReplica {
    /// Whether an accept can be decided as if the key had no state, so that an overwrite needs no read from disk.
    ///
    /// An acceptor looks at the stored state only to compare its ballots with the accept's. Those of earlier runs are at most
    /// the ballot ceiling that this run found, and the store bounds those of this run.
    @inline(__always)
    func acceptsUnread(_ accept: Accept, _ context: NodeContext) -> Bool {
        // A full disk takes a write or not depending on the stored value.
        guard context.store.readOnlyReason == nil, accept.ballot.time > context.ceiling.floor else { return false }
        let promised = context.promises.promised(for: accept.key)
        guard accept.ballot >= promised || Mutation.unreadAcceptIgnoresPromise.isOn else { return false }
        // The census has to learn what a deletion frees, and what a round replaces. The round's promise has just read the key.
        if accept.key.isSystem, promised != .zero || accept.cell.content == .tombstone { return false }
        return context.store.exceedsStoredBallots(accept.ballot, of: accept.key) || Mutation.acceptsAllUnread.isOn
    }
}
