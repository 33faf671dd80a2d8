import Diagnosis
import StormoClient
import Wire

/// Which partitions of topics have other replicas once a ring is in force. The nodes place them by the same rule: what it
/// would change is what has not moved yet.
enum PartitionMoves {
    /// A partition whose replicas are not where they should be.
    struct Move: Sendable {
        /// Which one.
        let id: PartitionID
        /// Who gets a copy.
        let arriving: [NodeID]
        /// The bytes of a copy; nil while the partition has no active primary.
        let bytes: UInt64?
    }

    /// The partitions that have to move for their replicas to be where they should be in `layout`.
    static func left(_ topics: [TopicInfo], in layout: RingLayout) -> [Move] {
        let present = topics.flatMap { topic in
            topic.partitions.map { partition in
                PartitionPlacement.Present(
                    id: PartitionID(topic: topic.id, index: partition.index), replicas: partition.replicas,
                    factor: Int(topic.configuration.replicationFactor))
            }
        }.sorted { $0.id < $1.id }
        let places = PartitionPlacement.places(of: layout)
        let replicas = Dictionary(present.map { ($0.id, Set($0.replicas)) }) { first, _ in first }
        let bytes = Dictionary(
            topics.flatMap { topic in
                topic.partitions.map { (PartitionID(topic: topic.id, index: $0.index), $0.extent?.bytes) }
            }
        ) { first, _ in first }
        return PartitionPlacement.changes(of: present, over: places, movesMax: .max).compactMap { change in
            let now = replicas[change.id] ?? []
            // Which of the replicas comes first moves nothing.
            guard Set(change.replicas) != now else { return nil }
            return Move(
                id: change.id, arriving: change.replicas.filter { !now.contains($0) }, bytes: bytes[change.id] ?? nil)
        }
    }

    /// How many replicas on living nodes do not have all records yet.
    static func behind(_ topics: [TopicInfo], in cluster: ClusterState, trailing: TrailingNodes = TrailingNodes([]))
        -> Int
    {
        let living = Set(cluster.members.filter { $0.state == .alive }.map(\.identity.id))
        return topics.flatMap(\.partitions).reduce(0) { count, partition in
            count + partition.replicas.count { living.contains($0) && !trailing.isCurrent($0, in: partition) }
        }
    }

    /// The members that a change leaves, with their zones. Their tokens are not those of the ring.
    static func layout(after plan: RingPlan, in cluster: ClusterState) -> RingLayout {
        let known = cluster.ringMembers
        let members = plan.shares.filter { $0.after > 0 }.map { share in
            let zone =
                known.first { $0.id == share.node }?.zone
                ?? cluster.members.first { $0.identity.id == share.node }?.identity.zone
            return RingMember(id: share.node, name: share.name, address: "", zone: zone ?? "", virtualNodes: 1)
        }
        return RingLayout(spreading: members, replicationFactor: Int(plan.replicas))
    }

    /// How many are left, in words.
    static func text(_ left: Int) -> String {
        "\(left) \(left == 1 ? "partition" : "partitions") of topics still to move"
    }
}
