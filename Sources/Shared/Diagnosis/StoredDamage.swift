import Settings
import StormoClient
import Wire

/// Finds nodes whose stored data is damaged or unreadable, or was so and is repaired.
struct StoredDamage {
    private let answers: ClusterAnswers
    private let nodes: [(member: RingMember, label: String)]

    init(_ answers: ClusterAnswers, _ labels: NodeLabels) {
        self.answers = answers
        nodes = answers.cluster.ringMembers.sorted { ($0.name, $0.id) < ($1.name, $1.id) }.map { ($0, labels[$0.id]) }
    }

    var problems: [Problem] {
        var problems: [Problem] = []
        for (member, label) in nodes {
            let records = answers.statistic(.recordsDamaged, of: member.id)
            if records > 0 {
                problems.append(
                    Problem(
                        .damagedData,
                        "\(label) has \(Text.counted(records, "damaged record")) to repair",
                        fix:
                            "its log names the partitions; start all of their replicas, and replace none. If no replica has a good copy, see 'stormo backup salvage --help'"
                    ))
            }
            if answers.statistic(.scrubUnreadableParts, of: member.id) > 0 {
                problems.append(
                    Problem(
                        .damagedData, "\(label) could not read a part of its stored data",
                        fix:
                            "check its disk and run 'stormo repair --node \(member.name)'; if the errors persist, replace the node"
                    ))
            }
        }
        return problems
    }

    /// Damage that is repaired needs no action, but it is the first sign of a failing disk.
    var notes: [String] {
        nodes.compactMap { member, label in
            let batches = answers.statistic(CoreCounter.batchesRepaired.statistic, of: member.id)
            guard batches > 0 else { return nil }
            return
                "\(label) has repaired \(Text.counted(batches, "damaged batch", plural: "damaged batches")) since its start: check its disk"
        }
    }
}
