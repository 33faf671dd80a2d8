import Wire

/// Finds the partitions whose replicas are in fewer zones than they could be.
struct SharedZones {
    /// One line, or none.
    let problems: [Problem]

    init(_ answers: ClusterAnswers) {
        let members = answers.cluster.ring?.layout.configuredMembers ?? []
        let zones = Dictionary(members.map { ($0.id, $0.zone) }) { first, _ in first }
        let zoneCount = Set(zones.values).count
        let partitions = ((try? answers.topics.get()) ?? []).flatMap { topic in
            topic.partitions.filter { partition in
                let used = partition.replicas.compactMap { zones[$0] }
                // A partition that moves has further replicas for a while.
                let wanted = min(used.count, Int(topic.configuration.replicationFactor), zoneCount)
                return Set(used).count < wanted
            }.map { "\(topic.name)/\($0.index)" }
        }
        let text =
            "the loss of one zone can stop \(PartitionNames.list(partitions, namedMax: 5)), whose replicas share zones"
        let fix = "the nodes move them by themselves while all of them run; keep every zone up until then"
        problems = partitions.isEmpty ? [] : [Problem(.sharedZone, text, fix: fix)]
    }
}

enum PartitionNames {
    /// The first names, and how many follow.
    static func list(_ names: [String], namedMax: Int) -> String {
        names.prefix(namedMax).joined(separator: ", ")
            + (names.count > namedMax ? " and \(names.count - namedMax) more" : "")
    }
}
