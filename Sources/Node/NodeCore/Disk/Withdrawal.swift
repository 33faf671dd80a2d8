import Wire

/// What the other parts of a node do about the withdrawals that `DiskMonitor` records.
extension NodeContext {
    /// Whether this node has withdrawn.
    var isWithdrawn: Bool { peers.isWithdrawn(identity.id) }

    /// Why a withdrawn node sends a client elsewhere.
    var withdrawalReason: String {
        let cause = time.standing == .behindOwnFloor ? "its clock was ahead" : "its disk is slow"
        return "\(identity.name) has withdrawn because \(cause): ask another node"
    }

    /// Whether other replicas should take over a node's partitions.
    func cannotLead(_ node: NodeID) -> Bool {
        peers.isWithdrawn(node) && !Mutation.withdrawnPrimaryStays.isOn || isDead(node)
    }

    /// The replicas that a round of an operation leaves out: the withdrawn ones, if the others that are connected suffice.
    @inline(__always)
    func withdrawnReplicas(of operation: Operation) -> UInt64 {
        guard !peers.withdrawn.isEmpty else { return 0 }
        if case .fanningOut = operation.phase { return 0 }
        let withdrawn = operation.replicaSet.bits(peers.isWithdrawn)
        return operation.isEnough(operation.replicaSet.bits(peers.isConnected) & ~withdrawn) ? withdrawn : 0
    }

    /// The replicas that a read asks last: the trailing ones, if the others suffice. They answer for a fresh write only after their sync.
    @inline(__always)
    func trailingReplicas(of operation: Operation) -> UInt64 {
        guard peers.hasTrailing else { return 0 }
        let set = operation.replicaSet
        let trailing = set.bits(peers.isTrailing)
        return set.isQuorum(set.bits(peers.isAvailable) & ~trailing) ? trailing : 0
    }
}

extension RegisterCoordinator {
    /// Ends a client's operation that waits for this node's slow disk and has proposed nothing. Returns whether it did.
    mutating func sendElsewhereIfWithdrawn(_ operation: Operation, _ context: inout NodeContext) -> Bool {
        guard context.isWithdrawn, case .client = operation.requester, operation.versions.isEmpty else { return false }
        finish(operation, .failed(.notReady, context.withdrawalReason), &context)
        return true
    }
}
