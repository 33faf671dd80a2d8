package import Wire

extension TopicConfiguration {
    /// The same with at least as many replicas as the keys have, for a new topic whose creator has chosen no number. Topics then
    /// tolerate the failures that the ring does.
    package func replicated(asIn cluster: ClusterState?) -> TopicConfiguration {
        var raised = self
        raised.replicationFactor = max(replicationFactor, UInt16(clamping: cluster?.ring?.replicationFactor ?? 0))
        return raised
    }
}
