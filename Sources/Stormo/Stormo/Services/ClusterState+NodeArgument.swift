import CommandKit
import Settings
import Wire

extension ClusterState {
    /// Resolves a command's argument to all nodes of a host, or to one node by its name, id or address.
    func ringMembers(ofNodeOrHost name: String) throws -> [RingMember] {
        if let nodes = NodeName.nodes(onHost: name, among: ringMembers, name: \.name) { return nodes }
        guard let found = ringMembers(called: name).first else {
            let names = ringMembers.map(\.name).sorted().joined(separator: ", ")
            throw ConfigurationError.refused("no node of the ring is called '\(name)': there are \(names)")
        }
        return [found]
    }
}
