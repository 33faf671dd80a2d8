import NIOCore
import Synchronization
import Wire

/// The living nodes to which the client has no connection.
extension RouterEngine {
    /// The node to which another must forward the operation: this client has no connection to it, yet the cluster sees it alive.
    func forwardingTarget(of operation: Operation, _ now: NIODeadline) -> PeerIdentity? {
        guard case .primary(let id) = operation.route, operation.message.type.isForwardable, !operation.hasTried(id),
            let target = livingUnconnected(id)
        else { return nil }
        return links.contains { $0.address == target.address && $0.isAboutToOpen(at: now) } ? nil : target
    }

    /// Whether a living node is being connected to for the first time, as all are when a client has just started.
    func isBeingReached(_ node: NodeID) -> Bool {
        guard let member = livingUnconnected(node) else { return false }
        return links.contains { $0.address == member.address && $0.isNew }
    }

    private func livingUnconnected(_ node: NodeID) -> PeerIdentity? {
        guard open[node] == nil else { return nil }
        return cluster.withLock { $0?.members.first { $0.identity.id == node && $0.state == .alive }?.identity }
    }
}
