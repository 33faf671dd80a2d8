import StormoClient
package import Wire

/// Judges the partitions of topics by who of their replicas lives and is in sync.
package struct PartitionHealth {
    /// Partitions with the same trouble.
    private struct Affected {
        private var topics: [String: Int] = [:]
        private(set) var nodes: Set<NodeID> = []

        var isEmpty: Bool { topics.isEmpty }

        mutating func add(_ partition: PartitionInfo, of topic: TopicInfo, _ missing: [NodeID]) {
            topics[topic.name, default: 0] += 1
            nodes.formUnion(missing)
        }

        /// How many partitions, and of what.
        var words: String {
            let count = topics.values.reduce(0, +)
            let partitions = count == 1 ? "1 partition" : "\(count) partitions"
            return "\(partitions) of " + (topics.count == 1 ? topics.keys.joined() : "\(topics.count) topics")
        }

        var areMany: Bool { topics.values.reduce(0, +) > 1 }
    }

    /// No listing can name them meanwhile, so the line may be long.
    private static let unavailableNamedMax = 200

    private let cluster: ClusterState
    private let trailing: TrailingNodes

    /// Judges by what the membership and the nodes say.
    package init(_ answers: ClusterAnswers) {
        cluster = answers.cluster
        trailing = TrailingNodes(answers.statistics)
    }

    private func isAlive(_ node: NodeID) -> Bool { cluster.state(of: node) == .alive }

    /// The replicas of a partition that are down or behind. A dead one may still be in the in-sync set, which never gets
    /// smaller than publishing needs.
    package func missing(of partition: PartitionInfo) -> [NodeID] {
        partition.replicas.filter { !trailing.isCurrent($0, in: partition) || !isAlive($0) }
    }

    /// How many replicas in sync a partition needs to take records.
    func needed(_ partition: PartitionInfo, _ topic: TopicInfo) -> Int {
        topic.configuration.inSyncMinimum(ofReplicas: partition.replicas.count)
    }

    /// The names of whole topics, and `TOPIC/N` for single partitions.
    private func unavailable(_ found: SurvivingTopics, _ farSides: [NodeID: Set<NodeID>]) -> [String] {
        let partly = found.topics.flatMap { topic -> [String] in
            let lost = topic.partitions.filter { partition in
                let reached = partition.inSync.count { farSides[partition.primary]?.contains($0) ?? isAlive($0) }
                return partition.extent == nil || reached < needed(partition, topic)
            }
            return lost.count == topic.partitions.count ? [topic.name] : lost.map { "\(topic.name)/\($0.index)" }
        }
        return (found.unreadable + partly).sorted()
    }

    /// At most one line for each kind of trouble, the worst first.
    func problems(_ answers: ClusterAnswers, _ labels: NodeLabels) -> [Problem] {
        // A member that runs behind a closed port is not to be started.
        let unreached = OneWayNodes(answers).nodes.union(answers.reachedFromHere)
        let topics: [TopicInfo]
        do throws(ClientError) { topics = try answers.topics.get() } catch {
            let missing = cluster.ringMembers.filter { !isAlive($0.id) }
            let down = missing.map { labels[$0.id] }.sorted().joined(separator: " and ")
            let fix =
                missing.first { !unreached.contains($0.id) }.map { "\(down): \(Problem.start($0))" }
                ?? (missing.isEmpty ? "ask again in a moment" : "let the other nodes reach \(down)")
            let lost = answers.survivingTopics.map { unavailable($0, answers.farSides) } ?? []
            let unknown = Problem(.topicsUnknown, "the topics are not known (\(error))", fix: fix)
            guard !lost.isEmpty else { return [unknown] }
            return [
                Problem(
                    .noData,
                    "these topics and partitions are unavailable: \(PartitionNames.list(lost, namedMax: Self.unavailableNamedMax))",
                    fix: fix),
                unknown,
            ]
        }
        let silent = Set(answers.statistics.filter { (try? $0.statistics.get()) == nil }.map(\.member.id))
        var (lost, electing, notWritable, behind) = (Affected(), Affected(), Affected(), Affected())
        var unknown = Affected()
        for topic in topics {
            for partition in topic.partitions {
                let missing = missing(of: partition)
                let inSync = partition.inSync.filter(isAlive)
                if partition.extent == nil {
                    // One that lives and does not answer may well serve it: that is a problem of its own.
                    if isAlive(partition.primary), silent.contains(partition.primary) { continue }
                    if answers.isUnknown(partition) {
                        unknown.add(partition, of: topic, [partition.primary])
                    } else if inSync.isEmpty {
                        lost.add(partition, of: topic, partition.inSync)
                    } else {
                        electing.add(partition, of: topic, inSync)
                    }
                } else if inSync.count < needed(partition, topic) {
                    notWritable.add(partition, of: topic, missing)
                } else if !missing.isEmpty {
                    behind.add(partition, of: topic, missing)
                }
            }
        }
        func names(_ affected: Affected, _ word: String) -> String {
            let names = affected.nodes.map { labels[$0] }.sorted()
            return names.count < 2
                ? names.joined() : names.dropLast().joined(separator: ", ") + " \(word) " + (names.last ?? "")
        }
        func revive(_ affected: Affected) -> String {
            let runs = !affected.nodes.isEmpty && affected.nodes.isSubset(of: unreached)
            return (runs ? "let the other nodes reach " : "start ") + names(affected, "or")
        }
        var problems: [Problem] = []
        if !lost.isEmpty {
            problems.append(
                Problem(
                    .noData, "\(lost.words) cannot be used",
                    fix: "\(revive(lost)), which had all records; if lost, see 'stormo topic elect --help'"
                ))
        }
        if !electing.isEmpty {
            problems.append(
                Problem(
                    .noPrimary,
                    "\(electing.words) \(electing.areMany ? "have" : "has") no active primary yet",
                    fix:
                        "\(names(electing, "or")) takes over in a moment, ask again; if that lasts, their logs were lost or restored: see 'stormo topic elect --help'",
                    isPassing: true))
        }
        if !notWritable.isEmpty {
            problems.append(
                Problem(
                    .notWritable,
                    "\(notWritable.words) \(notWritable.areMany ? "take" : "takes") no records, too few replicas are in sync",
                    fix: revive(notWritable)
                ))
        }
        if !unknown.isEmpty {
            problems.append(
                Problem(
                    .topicsUnknown,
                    "the state of \(unknown.words) is unknown, \(names(unknown, "and")) did not answer in time",
                    fix: "ask again; if that lasts, check the CPU and the network of \(names(unknown, "and"))",
                    isPassing: true))
        }
        if !behind.isEmpty {
            let down = behind.nodes.filter { !isAlive($0) }
            let full = behind.nodes.filter { answers.statistic(.storageReadOnly, of: $0) > 0 }
            var action = "catching up, ask again in a moment"
            var isPassing = false
            if !down.isSubset(of: unreached) {
                action = "they catch up by themselves once it runs"
            } else if !full.isEmpty {
                action = "they catch up by themselves once its disk takes writes"
            } else if !down.isEmpty || !ConnectionMatrix(answers, labels).problems.isEmpty {
                action = "they catch up by themselves once the nodes reach each other"
            } else {
                isPassing = true
            }
            problems.append(
                Problem(
                    .underReplicated,
                    "\(behind.words) \(behind.areMany ? "are" : "is") under-replicated, without \(names(behind, "and"))",
                    fix: action, isPassing: isPassing))
        }
        return problems
    }
}
