import Wire

/// What the operator says about a node's data directory at its start.
package enum DirectoryOrigin: Sendable {
    /// Nothing: the node relies on its peers' marks.
    case unstated
    /// The directory was restored, and the other nodes have the current data.
    case restored
    /// A majority of the directories was restored, so no node can recover. Each serves what it has.
    case rollbackAccepted
}

/// Keys after a rollback. The registers stay on the disk until the other replicas have replaced them, page by page.
extension RegisterReplica {
    /// The value of `NodeFact.stateLoss` after a rollback. An operator can waive only this kind of loss.
    private static let rollbackReason = Array("its data directory is older than what it has acknowledged".utf8)

    /// Stops voting until the keys are recovered. With fewer than three replicas every write has reached all of them, so
    /// that every quorum read repairs this one; such a node only protects its forgotten promises.
    mutating func recoverFromRollback(_ context: inout NodeContext) {
        coverForgottenPromises(&context)
        guard context.ring.map({ $0.replicas > 2 && $0.acceptors.count > 2 }) ?? true else { return }
        if stateLoss == nil || stateLoss?.endsAt != nil {
            _ = context.store.apply(.fact(.stateLoss, Self.rollbackReason))
        }
        detectStateLoss(&context)
        beginTransfer(&context)
    }

    /// Votes with the keys that the old image has.
    mutating func acceptRollback(_ context: inout NodeContext) {
        coverForgottenPromises(&context)
        guard context.store.fact(.stateLoss) == Self.rollbackReason else { return }
        _ = context.store.apply(.fact(.stateLoss, []))
        stateLoss = nil
        rebuild.segments = []
        // The recovery had begun to replace this node's vote on the next ring.
        damaged.remove(RingRegister.key(Epoch(context.epoch.rawValue + 1)))
    }

    /// The ballot ceiling of the image is as old as the image. Every forgotten promise was given before now, under a clock
    /// that was at most the permitted drift ahead.
    private mutating func coverForgottenPromises(_ context: inout NodeContext) {
        if !Mutation.rollbackKeepsCeiling.isOn {
            let latestMs = context.stamp().milliseconds + context.limits.clockDriftMaxMs
            context.raiseCeiling(for: HybridTime(milliseconds: latestMs))
        }
        raisePromiseFloor(&context)
    }
}
