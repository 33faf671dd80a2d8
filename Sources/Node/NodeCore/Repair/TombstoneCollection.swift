import Wire

/// The dropping of tombstones and of values that have expired, for good.
///
/// A cell goes only once *all* replicas have said that they hold just it: a replica that was away could bring an older value
/// back. And it goes only when its ballot, its expiry and the promise are past the grace period: within it, an operation
/// may still rely on the promise, and a message may still be on its way.
extension RegisterReplica {
    /// Gives this replica's word on each cell, and forgets those that all have agreed on.
    mutating func collect(_ request: Collect, _ context: inout NodeContext) throws(StoreError) -> (
        Message, JournalSequence?
    ) {
        var confirmed: [Bool] = []
        var needed: JournalSequence?
        for item in request.items {
            let isAwaited = context.awaitedTombstones.contains(item.key)
            var isConfirmed = false
            if item.key.endsLogs, context.ring?.replicas(of: item.key.token).contains(context.identity.id) == false {
                // This node has no copy, and is asked only about its logs.
                confirmed.append(!isAwaited)
                continue
            }
            if mayCollect(item.key, context), !isAwaited {
                do throws(StoreError) {
                    // The floor of unstored promises outlives the register, so a crash delays no collection.
                    let state = try storedState(item.key, context).promising(context.promises.listed(for: item.key))
                    isConfirmed = state.accepted?.ballot == item.ballot && context.isDroppable(state)
                } catch {
                    context.counters[.storeErrors] += 1
                    // It is not agreed to; the others of the question are.
                    if !noticeDamage(item.key, error, &context) { throw error }
                }
            }
            if isConfirmed, request.isAgreed {
                context.counters[.tombstonesDropped] += 1
                context.gate.wrote(item.key, context.store.apply(.forget(item.key)))
            }
            confirmed.append(isConfirmed)
            if let sequence = context.gate.needed(for: item.key), sequence > needed ?? .start { needed = sequence }
        }
        context.raiseCeiling(for: context.stamp())
        return (.collected(Collected(confirmed: confirmed)), needed)
    }

    private func mayCollect(_ key: Key, _ context: NodeContext) -> Bool {
        guard let ring = context.ring, ring.next == nil, stateLoss == nil, !damaged.holds(key), !key.isLocal,
            !voter.table.mentions(key) || VoteMutation.collectionIgnoresVotes.isOn,
            context.store.acceptsCollection,
            context.store.backlogBytes < context.limits.backlogBytesMax
        else { return false }
        return context.isReplicaReady && ring.replicas(of: key.token).contains(context.identity.id)
    }

}
