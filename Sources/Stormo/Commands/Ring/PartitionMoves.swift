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

    /// The nodes that are dead or have a cut link; none by default.
    struct Impairments: Sendable {
        private var dead: [NodeID] = []
        private var cut: [NodeID] = []

        init() {}

        /// A node without a report counts as having no cut link.
        init(in cluster: ClusterState, reports: [NodeReport]) {
            dead = cluster.members.filter { $0.state == .dead || $0.state == .left }.map(\.identity.id)
            cut = reports.filter { ((try? $0.statistics.get())?[Statistic.linksCut] ?? 0) > 0 }.map(\.member.id)
        }

        fileprivate func plan(for present: [PartitionPlacement.Present], in layout: RingLayout)
            -> PartitionPlacement.Plan
        {
            PartitionPlacement.plan(
                for: present, over: PartitionPlacement.places(of: layout), isDead: { dead.contains($0) },
                hasCuts: { cut.contains($0) })
        }

        /// One line for each member of `layout` that levelling passes over.
        func notes(in layout: RingLayout) -> [String] {
            let labels = NodeLabels(layout.members)
            return plan(for: [], in: layout).impaired.map { node in
                let reason = dead.contains(node) ? "is dead" : "has a cut link"
                return "\(labels[node]) \(reason), and gets its share of the partitions once that has ended"
            }
        }
    }

    /// The partitions that have to move for their replicas to be where they should be in `layout`.
    static func left(_ topics: [TopicInfo], in layout: RingLayout, despite impairments: Impairments = Impairments())
        -> [Move]
    {
        let present = topics.flatMap { topic in
            topic.partitions.map { partition in
                PartitionPlacement.Present(
                    id: PartitionID(topic: topic.id, index: partition.index), replicas: partition.replicas,
                    factor: Int(topic.configuration.replicationFactor), primary: partition.primary)
            }
        }.sorted { $0.id < $1.id }
        let replicas = Dictionary(present.map { ($0.id, Set($0.replicas)) }) { first, _ in first }
        let bytes = Dictionary(
            topics.flatMap { topic in
                topic.partitions.map { (PartitionID(topic: topic.id, index: $0.index), $0.extent?.bytes) }
            }
        ) { first, _ in first }
        return impairments.plan(for: present, in: layout).changes.compactMap { change in
            let now = replicas[change.id] ?? []
            // Which of the replicas comes first moves nothing.
            guard Set(change.replicas) != now else { return nil }
            return Move(
                id: change.id, arriving: change.replicas.filter { !now.contains($0) }, bytes: bytes[change.id] ?? nil)
        }
    }

    /// How many replicas on nodes that are up do not have all records yet.
    static func behind(_ topics: [TopicInfo], in answers: ClusterAnswers) -> Int {
        let model = Availability(answers)
        return topics.flatMap(\.partitions).flatMap(model.missing).count {
            model.nodes[$0] != .down && !answers.reachedFromHere.contains($0)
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
