import CommandKit
import StormoClient
import Wire
import WireProbe
import WireTransport

/// Finds nodes by what people call them, and connects to them.
struct ProbeTargets: Sendable {
    /// A node to connect to.
    struct Target: Sendable, Hashable {
        /// Its name; its address when the cluster does not know it.
        let name: String
        /// `host:port`.
        let address: String
    }

    /// A name that no node has.
    struct Unknown: Error, CustomStringConvertible {
        let description: String
    }

    private let session: ClientSession

    init(_ session: ClientSession) { self.session = session }

    /// The nodes of these names, ids or addresses; without any, all of the ring. An address is taken as it is, so that a node
    /// can be asked though the cluster cannot.
    func find(_ names: [String]) async throws -> [Target] {
        let addresses = names.filter { (try? HostPort($0)) != nil }
        if !names.isEmpty, addresses.count == names.count { return names.map { Target(name: $0, address: $0) } }
        let members = try await session.run(needsRing: false) { $0.cluster?.members ?? [] }
        let nodes = members.filter { $0.identity.role == .node }.map(\.identity)
        guard !names.isEmpty else {
            return nodes.map { Target(name: $0.name, address: $0.address) }.sorted { $0.name < $1.name }
        }
        return try names.map { name in
            if (try? HostPort(name)) != nil { return Target(name: name, address: name) }
            guard let node = nodes.first(where: { $0.name == name || $0.id.description == name }) else {
                let known = nodes.map(\.name).sorted().joined(separator: ", ")
                throw Unknown(
                    description: "no node is called '\(name)': there are \(known); or give an address, host:port")
            }
            return Target(name: node.name, address: node.address)
        }
    }

    /// Connects to a node for a command that runs for long. Throws `TransportError`.
    func follow(_ target: Target) async throws -> RenewingProbe { try await RenewingProbe(to: target, in: session) }

    /// Connects to a node. Throws `TransportError`.
    func connect(to target: Target) async throws -> ProbeConnection {
        let client = session.configuration
        var configuration = TransportConfiguration(
            clusterName: client.clusterName, credentials: client.credentials,
            identity: PeerIdentity(
                role: .tool, id: .none, name: client.name, incarnation: SystemClock.wallMs, address: ""))
        configuration.versionMin = Handshake.clientVersion
        // A stopped process takes connections and says nothing.
        configuration.handshakeTimeoutMs = min(configuration.handshakeTimeoutMs, Int64(session.timeoutMs))
        configuration.connectTimeoutMs = min(configuration.connectTimeoutMs, Int64(session.timeoutMs))
        return try await ProbeConnection.open(target.address, configuration)
    }
}
