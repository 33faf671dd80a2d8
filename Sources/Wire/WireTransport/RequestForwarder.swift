import NIOCore
import Wire

/// Serves `forward`: passes a client's request to another node and returns that node's response. Confined to the listener's
/// event loop.
///
/// Requests travel over connections of their own, as those of an ordinary client, so they cannot delay replication, and the
/// target may run a release that does not know `forward`. Only nodes that are connected to this one can be targets: a client
/// never chooses an address.
final class RequestForwarder {
    private let configuration: TransportConfiguration
    private let node: any ConnectionDelegate
    private let eventLoop: any EventLoop
    /// The open connections that other nodes have made to this one, oldest first.
    private var fromNodes: [Connection] = []
    private var links: [NodeID: ForwardingLink] = [:]

    /// `node` supplies the time and the cluster's id.
    init(configuration: TransportConfiguration, node: any ConnectionDelegate, eventLoop: any EventLoop) {
        self.configuration = configuration
        self.node = node
        self.eventLoop = eventLoop
    }

    func accepted(_ connection: Connection) { if connection.peer.role == .node { fromNodes.append(connection) } }

    func closed(_ connection: Connection) {
        guard connection.peer.role == .node else { return }
        fromNodes.removeAll { $0 === connection }
        let peer = connection.peer.id
        if !fromNodes.contains(where: { $0.peer.id == peer }) { links.removeValue(forKey: peer)?.close() }
    }

    /// Passes the request on, or refuses it at once. Nothing is queued.
    func forward(_ forward: Forward, _ header: FrameHeader, from client: Connection) {
        let origin = ForwardingLink.Origin(client: client, requestID: header.requestID)
        let request: Message
        do throws(WireError) { request = try forward.request() } catch { return origin.refuse(.invalid, "\(error)") }
        guard let target = fromNodes.last(where: { $0.peer.id == forward.target })?.peer else {
            return origin.refuse(.notReady, "'\(configuration.identity.name)' has no connection to it either")
        }
        link(to: target).send(request, trace: header.trace, for: origin)
    }

    func close() {
        for link in links.values { link.close() }
        links = [:]
        fromNodes = []
    }

    private func link(to target: PeerIdentity) -> ForwardingLink {
        if let link = links[target.id], !link.isClosed { return link }
        let link = ForwardingLink(to: target, configuration: configuration, node: node, eventLoop: eventLoop)
        links[target.id] = link
        return link
    }
}
