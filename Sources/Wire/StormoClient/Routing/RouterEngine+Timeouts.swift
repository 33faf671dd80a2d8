import NIOCore
import Synchronization
import Wire

extension RouterEngine {
    /// Explains why a silent node is given up. One that is doubted only for its own view of the others is not missed by them.
    func silenceReport(for operation: Operation, at link: NodeLink, _ now: NIODeadline) -> String {
        let isAlive = link.nodeID.flatMap { node in cluster.withLock { $0?.state(of: node) } } == .alive
        return isAlive ? timeoutReport(for: operation, at: link, "in time", now) : link.silenceReport
    }

    /// Explains a request without a response. Its node may only be waiting for others, and is then not named.
    ///
    /// - Parameter wait: completes "has not answered".
    func timeoutReport(for operation: Operation, at link: NodeLink, _ wait: String, _ now: NIODeadline) -> String {
        let silence = "'\(link.name)' at \(link.address) has not answered \(wait)"
        guard let view = cluster.withLock({ $0 }), let ring = view.ring, let node = link.nodeID,
            view.state(of: node) == .alive
        else { return silence }
        // The view may be that of a node which is cut off, so a node that this client hears is not missing.
        let missing = ring.members.filter { view.state(of: $0.id) != .alive && open[$0.id]?.isHeard != true }
        // The client pings a node only while writes wait, so the node of a read may be silent and healthy.
        let mayLackQuorum = !operation.isOnce && missing.count > ring.layout.replicas - ring.layout.quorum
        var recentMs = min(ClientLimits.respondingMs, operation.isOnce ? .max : operation.attemptMs / 2)
        // A read that has reached its deadline has left the node silent for so long that each refresh has probed it.
        if !operation.isOnce, now >= operation.deadline {
            recentMs = max(recentMs, Int64(configuration.refreshIntervalMs * 5 / 4))
        }
        guard mayLackQuorum || link.hasResponded(withinMs: recentMs, at: now) else { return silence }
        let names = missing.map(\.name).sorted().joined(separator: ", ")
        return "the cluster has not answered \(wait)" + (missing.isEmpty ? "" : "; not responding: \(names)")
    }
}
