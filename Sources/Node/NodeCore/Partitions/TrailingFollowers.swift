import Wire

/// What a primary does about the nodes that `DiskComparison` or `DistanceComparison` finds trailing. Such a follower gets every record at
/// once, but is in the in-sync set only while the partition needs it.
extension PartitionReplicas {
    /// Whether a follower trails, and enough quick members are healthy. Those are a majority even where `min_in_sync` asks for less.
    func isSpared(_ node: NodeID, by primary: Primary, _ context: NodeContext) -> Bool {
        let configuration = primary.configuration
        guard context.peers.isTrailing(node), configuration.target.isEmpty else { return false }
        if Mutation.trailingFollowerStaysOut.isOn { return true }
        let quick = primary.followers.filter { follower in
            configuration.inSync.contains(LogMember(node: follower.node, logID: follower.logID))
                && context.peers.isAvailable(follower.node) && !context.peers.isTrailing(follower.node)
                && keepsUp(follower, primary, context)
        }
        let majority = Mutation.trailingLeavesMinority.isOn ? 1 : configuration.replicas.count / 2 + 1
        let wanted = primary.topicSettings?.inSyncMinimum(ofReplicas: configuration.replicas.count) ?? 0
        guard 1 + quick.count >= max(primary.inSyncMinimum, wanted, majority) else { return false }
        // Distance proves a second site even where no zone says so.
        let needsTwoZones = context.peers.isDistant(node) || context.spanZones(configuration.replicas)
        return !needsTwoZones || context.spanZones([context.identity.id] + quick.map(\.node))
            || Mutation.trailingLeavesOneZone.isOn
    }

    /// Whether a follower trails and is only a few syncs behind, so that it can join the in-sync set at once.
    func trailsClosely(_ follower: FollowerProgress, _ primary: Primary, _ context: NodeContext) -> Bool {
        context.peers.isTrailing(follower.node) && context.peers.isAvailable(follower.node) && !follower.isProbing
            && keepsUp(follower, primary, context)
    }

    /// Holds the high watermark back for the trailing followers that are needed. Under steady publishes they would never reach it.
    mutating func awaitNeededFollowers(_ partition: Partition, _ primary: Primary, _ context: inout NodeContext) {
        guard context.peers.hasTrailing || !primary.awaited.isEmpty else { return }
        primary.awaited = primary.followers
            .filter { trailsClosely($0, primary, context) && !isSpared($0.node, by: primary, context) }.map(\.node)
        advanceHighWatermark(partition, &context)
    }

    /// The replica that should lead: the first one, unless it trails and a quicker one is in sync.
    func preferredPrimary(of configuration: PartitionConfiguration, _ context: NodeContext) -> NodeID? {
        guard let first = configuration.wanted.first, context.peers.isTrailing(first) else {
            return configuration.wanted.first
        }
        let quicker = configuration.wanted.first { node in
            !context.peers.isTrailing(node) && configuration.inSync.contains { $0.node == node }
        }
        return quicker ?? first
    }

    /// Whether a replica is neither in sync nor trails closely.
    func isUnderReplicated(_ primary: Primary, _ context: NodeContext) -> Bool {
        primary.followers.contains { follower in
            !primary.configuration.inSync.contains { $0.node == follower.node }
                && !trailsClosely(follower, primary, context)
        }
    }

    private func keepsUp(_ follower: FollowerProgress, _ primary: Primary, _ context: NodeContext) -> Bool {
        let timeoutMs = inSyncTimeoutMs(of: follower, primary, context)
        return !isSilent(follower, for: timeoutMs, context)
            && follower.owed.map { context.nowMs < $0.sinceMs + 2 * timeoutMs } ?? true
    }
}

extension NodeContext {
    /// Whether the nodes stand in more than one named zone.
    fileprivate func spanZones(_ nodes: [NodeID]) -> Bool {
        let zones = nodes.compactMap { ring?.layout.partitionZone(of: $0) ?? ring?.next?.partitionZone(of: $0) }.filter
        { !$0.isEmpty }
        return zones.contains { $0 != zones[0] }
    }
}
