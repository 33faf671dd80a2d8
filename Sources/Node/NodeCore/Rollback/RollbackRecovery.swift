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

/// Decides whether a node on an older image recovers or serves what it has, and tells the operator.
struct RollbackPolicy {
    private let origin: DirectoryOrigin
    /// Whether the operator has reported a rollback on which the node has not acted yet.
    private var isReportPending: Bool

    init(origin: DirectoryOrigin) {
        self.origin = origin
        isReportPending = origin != .unstated
    }

    /// Returns true once if the operator has reported a rollback. Recovery needs the cluster's time, and nothing votes before the first
    /// tick or contact that has it.
    @inline(__always)
    mutating func takeReport(before input: NodeInput, at time: NodeTime) -> Bool {
        guard isReportPending, time.standing.isKnown else { return false }
        switch input {
        case .tick, .request, .requests, .answer, .answers: return exchange(&isReportPending, with: false)
        default: return false
        }
    }

    /// Logs and counts a rollback, and returns whether the node recovers from the other nodes.
    func decideRecovery(reportedBy evidence: String, _ context: inout NodeContext) -> Bool {
        context.counters[.rollbacks] += 1
        let finding = "\(context.identity.name) runs on an older copy of its data directory (\(evidence))"
        if origin == .rollbackAccepted || context.ring?.allMembers.count == 1 {
            context.note(
                .warning,
                "\(finding) and serves that copy: acknowledged writes may be lost. Run 'stormo repair' once all nodes are up, and do not repeat the flag at the next start"
            )
            return false
        }
        context.note(
            .error,
            "\(finding): it recovers from the other nodes before it votes or leads. If a majority of the nodes was restored, start all of them once with --accept-rollback"
        )
        return true
    }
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
