import StormoClient
import Wire

/// Says what the loss of one zone would cost a healthy cluster. That is a problem if the same nodes allow better, and otherwise a note.
package struct ZoneLoss {
    private(set) var problems: [Problem] = []
    /// About layouts that cannot be safe.
    package private(set) var notes: [String] = []

    /// Finds nothing without zones.
    package init(_ answers: ClusterAnswers, _ model: Availability) {
        guard let ring = answers.cluster.ring, ring.layout.zoneCount > 1 else { return }
        let zones = Dictionary(grouping: ring.layout.configuredMembers, by: \.zone).sorted { $0.key < $1.key }
            .map { (name: $0.key, nodes: $0.value.map(\.id)) }
        if ring.next == nil, ring.replicas > 2 { judgeKeys(of: ring, zones, model.healthy) }
        judgePartitions(of: (try? answers.topics.get()) ?? [], ring.layout, zones)
        guard let unzoned = zones.first(where: \.name.isEmpty)?.nodes else { return }
        let labels = NodeLabels(answers.cluster.ringMembers)
        let names = PartitionNames.list(unzoned.map { labels[$0] }.sorted(), namedMax: 5)
        notes.append(
            "the nodes without a zone (\(names)) count as a further zone, so a site that has one of them is not safe to lose"
        )
    }

    private mutating func judgeKeys(of ring: Ring, _ zones: [(name: String, nodes: [NodeID])], _ model: Availability) {
        let losses = zones.compactMap { zone -> (share: Double, text: String)? in
            let lost = model.without(zone.nodes).lostKeys(.write)
            let keepsRing =
                ring.acceptors.count(where: zone.nodes.contains) <= RingLayout.losable(of: ring.acceptors.count)
            let cost =
                lost.share > 0
                ? "stop \(lost.percent) of all keys, and can lose confirmed writes" : "prevent every change of the ring"
            return lost.share == 0 && keepsRing
                ? nil : (lost.share, "the loss of the zone '\(zone.name)' would \(cost)")
        }
        guard let worst = losses.max(by: { $0.share < $1.share })?.text else { return }
        if !ring.layout.canSurviveZone(replicas: ring.replicas) {
            notes.append("\(worst): \(Self.remedy(replicas: ring.replicas))")
        } else if ring.isOutdated {
            let first = ring.members.first?.name ?? "the nodes"
            let fix =
                "the ring is spread within a minute once all its nodes are alive; if you have aborted that, restart \(first)"
            problems.append(Problem(.sharedZone, worst, fix: fix))
        }
    }

    private mutating func judgePartitions(
        of topics: [TopicInfo], _ layout: RingLayout, _ zones: [(name: String, nodes: [NodeID])]
    ) {
        var (movable, stuck): ([String], [(topic: String, zone: String, replicas: Int)]) = ([], [])
        for topic in topics {
            let wanted = min(Int(topic.configuration.replicationFactor), layout.members.count)
            let canSurvive = layout.canSurviveZone(replicas: wanted)
            for partition in topic.partitions {
                let held = zones.map { (zone: $0.name, count: partition.replicas.count(where: $0.nodes.contains)) }
                // A partition that moves has further replicas for a while.
                let crowded = held.first {
                    partition.replicas.count == wanted && $0.count > RingLayout.losable(of: wanted)
                }
                let possible = min(held.reduce(0) { $0 + $1.count }, wanted, zones.count)
                if held.count(where: { $0.count > 0 }) < possible || crowded != nil && canSurvive {
                    movable.append("\(topic.name)/\(partition.index)")
                } else if let crowded, wanted > 2, stuck.last?.topic != topic.name {
                    stuck.append((topic.name, crowded.zone, wanted))
                }
            }
        }
        if !movable.isEmpty {
            let text =
                "the loss of one zone can stop \(PartitionNames.list(movable, namedMax: 5)), whose replicas share zones"
            let fix = "the nodes move them by themselves while all of them run; keep every zone up until then"
            problems.append(Problem(.sharedZone, text, fix: fix))
        }
        // The topics then have the same cause and remedy as the keys.
        guard let first = stuck.first, layout.indispensableZone == nil else { return }
        let names = PartitionNames.list(stuck.filter { $0.zone == first.zone }.map(\.topic), namedMax: 5)
        notes.append(
            "the loss of the zone '\(first.zone)' would stop partitions of \(names): \(Self.remedy(replicas: first.replicas))"
        )
    }

    /// What makes so many replicas survive a zone.
    package static func remedy(replicas: Int) -> String {
        "no zone may hold more than \(RingLayout.losable(of: replicas)) of \(replicas) replicas, which needs more hosts in other zones"
    }
}
