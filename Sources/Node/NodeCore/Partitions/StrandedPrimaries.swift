import Wire

/// A follower's case against a primary that lives.
struct Takeover {
    /// The leadership that was found stranded, and since when.
    fileprivate var suspect: (primary: NodeID, epoch: LogEpoch, sinceMs: UInt64)?
    /// The `CutLinks.version` at which the configuration gave no reason to act.
    fileprivate var reviewedLinks: Int?
    /// A replaced primary waits until then, so that two replicas with a cut between them do not take turns.
    fileprivate var earliestMs: UInt64

    init(notBeforeMs: UInt64 = 0) { earliestMs = notBeforeMs }

    mutating func requireReview() { reviewedLinks = nil }

    mutating func recordReview(_ context: NodeContext) { reviewedLinks = context.links.version }
}

/// A primary is *stranded* if cut links keep it from committing (docs/internals/topics.md). Any member of the in-sync set may be elected
/// safely, so these rules only decide when that is worth it.
extension PartitionReplicas {
    /// Whether a follower has to read the configuration to judge its primary's cuts.
    func needsLinkReview(_ follower: Follower, _ context: NodeContext) -> Bool {
        !context.links.isEmpty && follower.takeover.reviewedLinks != context.links.version
            && follower.leader.map(context.links.hasCuts) == true
    }

    /// Whether this member of the in-sync set is to replace a living primary now. A primary that can serve without this node removes
    /// it from the set during the wait.
    func mayReplaceStrandedPrimary(
        of id: PartitionID, _ follower: Follower, _ configuration: PartitionConfiguration, _ context: NodeContext
    ) -> Bool {
        let (own, primary) = (context.identity.id, configuration.primary)
        guard context.links.isCut(own, primary) || context.isStranded(primary, in: id, configuration),
            !LinkMutation.strandedPrimaryStays.isOn,
            let turn = successors(of: configuration, context).filter({
                context.canServe($0, id, configuration) || LinkMutation.takesOverWithoutReach.isOn
            }).firstIndex(of: own)
        else {
            follower.takeover.suspect = nil
            return false
        }
        var suspect = (primary: primary, epoch: configuration.epoch, sinceMs: context.nowMs)
        if let known = follower.takeover.suspect, (known.primary, known.epoch) == (primary, configuration.epoch) {
            suspect = known
        }
        follower.takeover.suspect = suspect
        follower.takeover.requireReview()
        let dueMs = max(suspect.sinceMs + UInt64(turn + 1) * limits.electionTurnMs, follower.takeover.earliestMs)
        if context.nowMs < dueMs { follower.nextLoadMs = min(follower.nextLoadMs, dueMs) }
        return context.nowMs >= dueMs
    }

    /// Whether a node could keep the whole in-sync set as its primary.
    func mayHandOver(
        to node: NodeID, _ id: PartitionID, _ configuration: PartitionConfiguration, _ context: NodeContext
    ) -> Bool {
        !context.links.hasCuts(at: node) || LinkMutation.handsOverAcrossCut.isOn
            || context.canServe(node, id, configuration)
                && !configuration.inSync.contains { context.links.isCut(node, $0.node) }
    }
}

extension NodeContext {
    /// Followers acknowledge over their own connections, so a node that they cannot reach commits nothing with them. It can still write
    /// the register, and would take the leadership from a working primary again and again.
    func missesAcknowledgements(under configuration: PartitionConfiguration) -> Bool {
        peers.isUnreached && configuration.inSync.count > 1
    }

    func isStranded(_ primary: NodeID, in id: PartitionID, _ configuration: PartitionConfiguration) -> Bool {
        links.hasCuts(at: primary) && !canServe(primary, id, configuration)
    }

    /// Whether a node reaches enough replicas to commit, and the register to change their set.
    fileprivate func canServe(_ node: NodeID, _ id: PartitionID, _ configuration: PartitionConfiguration) -> Bool {
        configuration.replicas.count { reaches(node, $0) } >= configuration.minInSync
            && reachesQuorum(of: PartitionConfiguration.key(id), from: node)
    }
}
