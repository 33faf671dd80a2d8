import CommandKit
import StormoClient
import Wire
import WireProbe

/// Refuses the first host with several nodes while a node runs a version that knows no hosts. Any node may lay out the next
/// ring or place a topic, and such a node would put two replicas on one host.
enum HostSupportCheck {
    /// Throws if `change` brings the ring's first numbered node and a living node lacks the feature `hosts` or cannot be asked.
    static func run(before change: RingChange, in cluster: ClusterState, _ session: ClientSession) async throws {
        let nodes = cluster.members.filter { $0.identity.role == .node && $0.state == .alive }.map(\.identity)
        guard cluster.ring?.layout.usesHosts == false, let joining = joiningName(of: change),
            nodes.contains(where: { node in
                let name = NodeName(node.name)
                return name.number != nil && [name.host, node.name, node.address, "\(node.id)"].contains(joining)
            })
        else { return }
        var older: [String] = []
        for node in nodes {
            let probe: ProbeConnection
            do {
                probe = try await ProbeTargets(session).connect(to: .init(name: node.name, address: node.address))
            } catch {
                throw RingCommand.Failed(
                    description: "it is not known whether \(node.name) supports several nodes per host: \(error)")
            }
            if !probe.features.contains(.hosts) { older.append(node.name) }
            await probe.close()
        }
        guard !older.isEmpty else { return }
        throw RingCommand.Failed(
            description:
                "several nodes per host need a newer version on \(older.sorted().joined(separator: ", ")): upgrade all nodes first"
        )
    }

    private static func joiningName(of change: RingChange) -> String? {
        switch change {
        case .add(let name), .replace(_, let name): name
        case .remove, .replicationFactor, .abort: nil
        }
    }
}
