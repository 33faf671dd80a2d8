public import Wire

/// What operators ask of the cluster.
extension StormoClient {
    /// Changes the ring, or says what that would do (`dryRun`). When it returns the change has begun: the plan's epoch
    /// is the joint one, and `cluster` shows it until the final one.
    ///
    /// Throws `refused(.ringBusy)` while another change is under way, `refused(.ringRefused)` when it cannot be done
    /// safely or makes no sense, and `outcomeUnknown` when it is unknown whether it has begun: look at the ring.
    public func changeRing(_ change: RingChange, dryRun: Bool = false) async throws(ClientError) -> RingPlan {
        guard
            case .ringPlan(let plan) = try await router.send(
                .changeRing(ChangeRing(change: change, dryRun: dryRun)), to: .anyNode,
                safety: dryRun ? .repeatable : .once)
        else { throw Router.unexpectedAnswer }
        return plan
    }

    /// How far a node's comparison with the other replicas is; with `begin` it begins one first, unless one is under way.
    public func repair(at node: NodeID, begin: Bool) async throws(ClientError) -> RepairStatus {
        guard
            case .repairStatus(let status) = try await router.send(
                .repairRequest(RepairRequest(begin: begin)), to: .node(node), safety: .repeatable)
        else { throw Router.unexpectedAnswer }
        return status
    }

    /// Starts a compaction of a node's keys. It runs until the statistic `storage_compaction_ranges_left` is 0.
    package func startCompaction(at node: NodeID) async throws(ClientError) {
        guard case .done = try await router.send(.compactRequest, to: .node(node), safety: .repeatable)
        else { throw Router.unexpectedAnswer }
    }

    /// How a node finds the others: whether its requests reach them, and what time it is there.
    public func peers(of node: NodeID) async throws(ClientError) -> PeerReport {
        guard case .peers(let report) = try await router.send(.peersRequest, to: .node(node), safety: .repeatable)
        else { throw Router.unexpectedAnswer }
        return report
    }

    /// Makes the cluster forget a member that is dead or has left; `node` is its name, id or address.
    public func forgetMember(_ node: String) async throws(ClientError) {
        guard
            case .done = try await router.send(
                .forgetMember(ForgetMember(node: node)), to: .anyNode, safety: .repeatable)
        else { throw Router.unexpectedAnswer }
    }

    /// Makes a node the primary of a partition: says so to that node. It takes the leadership a moment later: when it is in the
    /// in-sync set, after the present primary has answered what it has taken, and not before it has led for a while.
    ///
    /// Throws `refused(.notInSync)` for a node that may lack what was acknowledged, unless `unclean`: what its log lacks is
    /// then lost for good.
    public func electPrimary(
        _ topic: String, partition: UInt32, node: NodeID, unclean: Bool
    ) async throws(ClientError) -> Elected {
        let request = ElectPrimary(topic: topic, partition: partition, node: node, unclean: unclean)
        guard
            case .elected(let answer) = try await router.send(
                .electPrimary(request), to: .node(node), safety: .repeatable)
        else { throw Router.unexpectedAnswer }
        if unclean { try? await QueueDirectory(client: self).followCuts(of: topic, partition: partition) }
        return answer
    }

    /// Follows the keys that begin with `prefix` (empty: all of the user's keys). Without a `position` it begins with all
    /// that there are. States, not history: changes in quick succession may be reported as one. `last` is what the last event had
    /// beside its position: then nothing is repeated.
    public func watch(prefix: [UInt8], from position: WatchPosition? = nil, last: Ballot? = nil) -> KeyWatch {
        KeyWatch(router: router, prefix: prefix, position: position, last: last)
    }
}
