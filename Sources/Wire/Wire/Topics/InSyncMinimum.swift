extension TopicConfiguration {
    /// How many in-sync replicas a partition with `replicas` replicas needs to acknowledge a record.
    ///
    /// A small ring has fewer replicas than the replication factor. A partition that moves has more, and those do not count.
    package func inSyncMinimum(ofReplicas replicas: Int) -> Int {
        let copies = max(1, min(replicas, Int(replicationFactor)))
        return minInSync > 0 ? min(Int(minInSync), copies) : copies / 2 + 1
    }
}

extension PartitionConfiguration {
    /// The value that `minInSync` should have under the topic's settings; the stored one while those are unknown.
    ///
    /// During a move it rises only as replicas join the in-sync set, so a partition takes records while its log is being copied.
    package func inSyncMinimum(under settings: TopicConfiguration?) -> Int {
        guard let settings else { return minInSync }
        let minimum = settings.inSyncMinimum(ofReplicas: wanted.count)
        if RecoveryMutation.minimumNeverRises.isOn { return min(minInSync, minimum) }
        if RecoveryMutation.minimumNeverFalls.isOn { return min(max(minInSync, minimum), wanted.count) }
        if target.isEmpty || RecoveryMutation.minimumRisesBeforeCopy.isOn { return minimum }
        return min(minimum, max(minInSync, inSync.count))
    }
}
