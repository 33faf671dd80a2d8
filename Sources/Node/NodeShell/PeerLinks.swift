import Membership
import NIOCore
import Wire
import WireTransport

/// Keeps a node's outgoing connections alive: one for bulk data to each node, and one for gossip to each address. Confined to the
/// event loop.
///
/// It is a class because a link that starts or stops may call its delegate, which uses the links again.
final class PeerLinks {
    private let transport: TransportConfiguration
    private let eventLoop: any EventLoop
    private var bulk: [NodeID: PeerLink] = [:]
    private var control: [String: PeerLink] = [:]
    private var hurried: [(link: PeerLink, untilMs: UInt64)] = []

    private static let unpacedPeers = 12
    private static let hurryPauseMsPerPeer: UInt64 = 200

    init(transport: TransportConfiguration, eventLoop: any EventLoop) {
        self.transport = transport
        self.eventLoop = eventLoop
    }

    /// A node that has connected, or was connected to, can be reached: its other links skip their pauses.
    func retry(_ peer: PeerIdentity) {
        guard peer.role == .node else { return }
        hurry(control[peer.address])
        hurry(bulk[peer.id])
    }

    /// Ends a link's pause, or begins its attempt again. The more peers there are, the more rarely: when many start together, slow
    /// attempts are due to load, and repeating them adds to it.
    private func hurry(_ link: PeerLink?) {
        guard let link, link.connection == nil else { return }
        let nowMs = SystemClock.monotonicMs
        hurried.removeAll { $0.untilMs <= nowMs }
        guard !hurried.contains(where: { $0.link === link }) else { return }
        hurried.append((link, nowMs + Self.hurryPauseMsPerPeer * UInt64(max(0, bulk.count - Self.unpacedPeers))))
        link.tryNow()
    }

    func stop() {
        for link in bulk.values { link.stop() }
        for link in control.values { link.stop() }
    }

    // MARK: Bulk

    /// The nodes that have a bulk link, connected or not, in ascending order.
    var nodes: [NodeID] { bulk.keys.sorted() }

    /// Replaces a link to another address of the node, and retries one to the same address at once.
    func linkBulk(to node: NodeID, at address: String, for delegate: any ConnectionDelegate) {
        guard node != transport.identity.id else { return }
        if let link = bulk[node] {
            guard link.address != address else { return hurry(link) }
            link.stop()
        }
        let link = PeerLink(
            address: address, purpose: .bulk, configuration: transport, delegate: delegate, eventLoop: eventLoop)
        bulk[node] = link
        link.start()
    }

    func unlinkBulk(to node: NodeID) { bulk.removeValue(forKey: node)?.stop() }

    /// Whether the node that answered an outgoing bulk connection is the one that was dialled.
    func leadsToItsNode(_ connection: Connection) -> Bool { bulk[connection.peer.id]?.connection === connection }

    /// Why a node has no open bulk connection.
    func bulkFailure(of node: NodeID) -> String { bulk[node]?.lastFailure?.reason ?? "it is being connected" }

    // MARK: Gossip

    var controlConnections: [Connection] { control.values.compactMap(\.connection) }

    /// Dials the address if it is new. The message is dropped while there is no connection.
    func sendGossip(_ bytes: [UInt8], to address: String, for delegate: any ConnectionDelegate) {
        let link = control[address] ?? linkControl(at: address, for: delegate)
        guard let connection = link.connection else { return }
        connection.send(.gossip(bytes), requestID: .oneWay, answer: false)
        connection.flush()
    }

    private func linkControl(at address: String, for delegate: any ConnectionDelegate) -> PeerLink {
        let link = PeerLink(
            address: address, purpose: .control, configuration: transport, delegate: delegate, eventLoop: eventLoop)
        control[address] = link
        link.start()
        return link
    }

    func unlinkControl(at address: String) { control.removeValue(forKey: address)?.stop() }

    func retryControl(at address: String) { control[address]?.tryNow() }

    /// The address under which a control connection was dialled, which may differ from the one that its peer advertises.
    func dialledAddress(of connection: Connection) -> String? {
        control.first { $0.value.connection === connection }?.key
    }

    func controlFailure(at address: String) -> String? { control[address]?.lastFailure?.reason }

    /// Whether the last attempt found that nothing listens at the address.
    func isRefused(at address: String) -> Bool { control[address]?.isRefused ?? false }
}
