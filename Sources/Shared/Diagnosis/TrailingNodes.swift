package import StormoClient
package import Wire

/// The nodes that follow from outside the in-sync sets because their disks are slower or they are distant. While they keep up, no replica is missing.
package struct TrailingNodes {
    private let trailing: [RingMember]
    private let distant: [RingMember]
    /// The primaries that report all of their followers as in sync or close behind.
    private let satisfied: Set<NodeID>

    /// A node without a report counts as neither trailing nor satisfied.
    package init(_ reports: [NodeReport]) {
        func members(where statistic: Statistic, is value: UInt64) -> [RingMember] {
            reports.filter { (try? $0.statistics.get())?[statistic] == value }.map(\.member)
        }
        trailing = members(where: .trailing, is: 1)
        distant = members(where: .distant, is: 1)
        satisfied = Set(members(where: .partitionsUnderReplicated, is: 0).map(\.id))
    }

    /// Whether a replica is in the in-sync set, or would join it as soon as another member failed.
    package func isCurrent(_ replica: NodeID, in partition: PartitionInfo) -> Bool {
        partition.inSync.contains(replica)
            || satisfied.contains(partition.primary) && trailing.contains { $0.id == replica }
    }

    /// One sentence for each slower disk. `SlowLinks` names the distant nodes.
    package func notes(in cluster: ClusterState) -> [String] {
        let labels = NodeLabels(cluster.ringMembers)
        return trailing.filter { !distant.contains($0) }.map { labels[$0.id] }.sorted().map {
            "the disk of \($0) is many times slower than the others: \($0) gets every write, but publishes wait for it only where it is needed"
        }
    }
}
