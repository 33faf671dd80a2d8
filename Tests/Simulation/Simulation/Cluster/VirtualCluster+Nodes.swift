package import NodeCore
import Wire

extension VirtualCluster {
    /// All nodes found the cluster unless `initialMembers` is given. `names` replace n1, n2 and so on. Nodes take `zones` in turn.
    package convenience init(
        count: Int, initialMembers: Int? = nil, seed: UInt64 = 1, limits: CoreLimits = CoreLimits(),
        names: [String]? = nil, zones: Int = 1, uncompactedNode: Int? = nil
    ) {
        let nodes = (1...count).map {
            VirtualNode(id: NodeID(UInt64($0)), name: names?[$0 - 1], zone: zones > 1 ? "z\($0 % zones)" : "")
        }
        self.init(
            nodes, initialMembers: initialMembers ?? count, seed: seed, limits: limits, uncompactedNode: uncompactedNode
        )
    }

    /// One node for each of `zones`.
    convenience init(zones: [String], initialMembers: Int, seed: UInt64, limits: CoreLimits) {
        let nodes = zones.indices.map { VirtualNode(id: $0.nodeID, zone: zones[$0]) }
        self.init(nodes, initialMembers: initialMembers, seed: seed, limits: limits)
    }
}
