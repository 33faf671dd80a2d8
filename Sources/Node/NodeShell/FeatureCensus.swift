import NodeCore
import Wire
import WireTransport

/// Which features the processes around a node know. A member counts while it is down too, because it may return unchanged.
struct FeatureCensus {
    /// The most clients in a report. Those that lack features come first.
    private static let clientsMax = 1_000

    private var members: [NodeID: FeatureReport.Process] = [:]

    /// Begins with what the node's last run has stored.
    init(ring: Ring?, store: some NodeStore) {
        let stored = MemberFeatures(stored: store.fact(.memberFeatures)).features
        for member in ring?.allMembers ?? [] {
            members[member.id] = stored[member.id].map {
                FeatureReport.Process(role: .node, id: member.id, name: member.name, host: "", features: $0.rawValue)
            }
        }
    }

    /// Stores the features of the ring's other members, if they have changed.
    func save(ring: Ring?, own: NodeID, to store: some NodeStore) {
        guard let others = ring?.allMembers.map(\.id).filter({ $0 != own }), store.acceptsDeletions else { return }
        let fact = MemberFeatures.renewed(store.fact(.memberFeatures), members: others) { node in
            members[node].map { ProtocolFeatures(rawValue: $0.features) }
        }
        if let fact { _ = store.apply(.fact(.memberFeatures, fact)) }
    }

    /// Remembers the features of a member.
    mutating func record(_ connection: Connection) {
        guard connection.purpose == .bulk else { return }
        members[connection.peer.id] = Self.process(connection.peer, connection.features)
    }

    /// Drops a member that has left for good.
    mutating func forget(_ node: NodeID) { members[node] = nil }

    /// The report of the node `own`, whose incoming connections are `connections`.
    func report(of own: PeerIdentity, connections: some Sequence<Connection>) -> FeatureReport {
        let clients = Set(
            connections.filter { $0.purpose == .client }.map { connection in
                let address = connection.remoteAddress
                let host = String(address[..<(address.lastIndex(of: ":") ?? address.endIndex)])
                return Self.process(connection.peer, connection.features, host: host)
            }
        ).sorted { ($0.features.nonzeroBitCount, $0.name) < ($1.features.nonzeroBitCount, $1.name) }
        return FeatureReport(
            processes: [Self.process(own, .known)] + members.values.sorted { $0.id < $1.id }
                + clients.prefix(Self.clientsMax))
    }

    private static func process(_ peer: PeerIdentity, _ features: ProtocolFeatures, host: String = "")
        -> FeatureReport.Process
    {
        FeatureReport.Process(role: peer.role, id: peer.id, name: peer.name, host: host, features: features.rawValue)
    }
}
