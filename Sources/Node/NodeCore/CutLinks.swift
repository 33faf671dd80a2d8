import Wire

/// The links between living nodes that are down, as far as this node can know: its own, and those that its peers report.
///
/// Gossip keeps a node alive that any other one reaches, so it cannot tell this. No safety rule depends on it: a wrong entry costs a
/// failover or a detour (docs/internals/topics.md).
struct CutLinks {
    /// A report is repeated after this time, and lapses after three times as long.
    fileprivate static let repeatMs: UInt64 = 1_000

    /// The living nodes that this one has no connection to.
    fileprivate var missing: [(node: NodeID, sinceMs: UInt64)] = []
    /// Has no entry for a node without cuts. This node may be among them.
    fileprivate var reports: [(node: NodeID, cut: [NodeID], atMs: UInt64)] = []
    fileprivate var dead: [NodeID] = []
    fileprivate var nextReportMs: UInt64 = 0
    fileprivate var reviewedChanges = 0
    /// Rises whenever `NodeContext.reaches` may have changed while a link is cut.
    fileprivate(set) var version = 0

    var isEmpty: Bool { reports.isEmpty }

    /// Whether no missing connection is about to count as a cut.
    var isIdle: Bool { missing.allSatisfy { entry in reports.contains { $0.cut.contains(entry.node) } } }

    func isCut(_ a: NodeID, _ b: NodeID) -> Bool {
        reports.contains { $0.node == a && $0.cut.contains(b) || $0.node == b && $0.cut.contains(a) }
    }

    func hasCuts(at node: NodeID) -> Bool { reports.contains { $0.node == node || $0.cut.contains(node) } }

    /// Returns whether the node's cuts have changed.
    @discardableResult
    mutating func record(_ cut: [NodeID], of node: NodeID, nowMs: UInt64) -> Bool {
        let hasChanged = cut != (reports.first { $0.node == node }?.cut ?? [])
        reports.removeAll { $0.node == node }
        if !cut.isEmpty { reports.append((node, cut, nowMs)) }
        if hasChanged { version += 1 }
        return hasChanged
    }
}

extension NodeContext {
    /// Finds this node's cuts and reports them to its peers. Returns whether any cut has begun or ended.
    mutating func tickLinks() -> Bool {
        let (version, nowMs) = (links.version, nowMs)
        if exchange(&links.reviewedChanges, with: peers.changes) != peers.changes { reviewConnections() }
        guard !links.missing.isEmpty || !links.isEmpty else { return false }
        let cut = links.missing.filter { nowMs >= $0.sinceMs + limits.cutLinkMs }.map(\.node)
        let hasChanged = links.record(cut, of: identity.id, nowMs: nowMs)
        for report in links.reports where report.atMs + 3 * CutLinks.repeatMs <= nowMs {
            links.record([], of: report.node, nowMs: nowMs)
        }
        if hasChanged || !cut.isEmpty && nowMs >= links.nextReportMs, !LinkMutation.cutsUnreported.isOn {
            links.nextReportMs = nowMs + CutLinks.repeatMs
            let report = LinkReport(unreached: Array(cut.prefix(2 * WireLimits.ringMembersMax)))
            for node in peers.others { send(.linkReport(report), to: node) }
        }
        return links.version != version
    }

    private mutating func reviewConnections() {
        let nodes = peers.members.filter { $0.identity.role == .node }.map(\.identity.id)
        let dead = nodes.filter(isDead)
        let missing = nodes.filter { !dead.contains($0) && !peers.isConnected($0) }.map { node in
            links.missing.first { $0.node == node } ?? (node: node, sinceMs: nowMs)
        }
        if dead != links.dead, !links.isEmpty { links.version += 1 }
        (links.missing, links.dead) = (missing, dead)
    }

    /// Whether both nodes live, and no cut between them is known.
    func reaches(_ a: NodeID, _ b: NodeID) -> Bool { a == b || !isDead(a) && !isDead(b) && !links.isCut(a, b) }

    func reachesQuorum(of key: Key, from node: NodeID) -> Bool {
        let set = replicaSet(of: key)
        return set.isQuorum(set.bits { reaches(node, $0) })
    }

    func isConnectedToQuorum(of key: Key) -> Bool {
        let set = replicaSet(of: key)
        return set.isQuorum(set.bits(peers.isConnected))
    }

    /// The same as `!isConnectedToQuorum`, without the lookup of replicas in a healthy cluster.
    func hasLostQuorum(of key: @autoclosure () -> Key) -> Bool { hasLostPeers && !isConnectedToQuorum(of: key()) }

    /// Whether some partitions may have no quorum while others work.
    var mayBePartlyDown: Bool { hasLostPeers && ring.map { $0.members.count > $0.replicas } == true }

    /// A quick test that spares a healthy cluster the lookups of replicas.
    var hasLostPeers: Bool {
        !links.missing.isEmpty || peers.connected.count < ring?.members.count ?? 0 || !links.dead.isEmpty
    }

    /// Whether this node has too few connections to a key's replicas, while it has enough for other keys. Another node
    /// may then do better at once, or none can. A node without any quorum may be connected again in a moment.
    func isOutOfReach(_ key: Key) -> Bool {
        guard hasLostQuorum(of: key), let ring else { return false }
        return links.hasCuts(at: identity.id) || ring.members.count { peers.isConnected($0.id) } >= ring.quorum
    }
}
