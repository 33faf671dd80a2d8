import CommandKit
import Settings

extension ResolvedSettings {
    /// The replication factor with which this node would bootstrap a cluster.
    func replicationFactor() throws(ConfigurationError) -> Int {
        guard !isGiven(NodeSettings.replicationFactor.definition),
            let ratio = try optional(NodeSettings.replicationRatio), ratio > 0
        else { return try value(NodeSettings.replicationFactor) }
        let replicas = Int((ratio * Double(try value(CommonSettings.seeds).count)).rounded(.toNearestOrEven))
        return min(max(1, replicas), NodeSettings.replicasByRatioMax)
    }
}
