import Settings
import StormoClient
import Wire

/// Puts the states of partitions and queues into words.
struct PartitionHealth {
    /// Partitions with the same trouble.
    private struct Affected {
        var topics: [String: Int] = [:]
        var nodes: Set<NodeID> = []

        var count: Int { topics.values.reduce(0, +) }

        /// How many partitions, and of what.
        var words: String {
            "\(Text.counted(UInt64(count), "partition")) of "
                + (topics.count == 1 ? topics.keys.joined() : "\(topics.count) topics")
        }

        func verb(_ singular: String, _ plural: String) -> String { count > 1 ? plural : singular }
    }

    /// No listing can name them meanwhile, so the line may be long.
    private static let unavailableNamedMax = 200

    private let answers: ClusterAnswers
    private let model: Availability
    private let labels: NodeLabels
    /// A member that runs behind a closed port is not to be started.
    private let unreached: Set<NodeID>

    init(_ answers: ClusterAnswers, _ model: Availability) {
        (self.answers, self.model, labels) = (answers, model, NodeLabels(answers.cluster.ringMembers))
        unreached = OneWayNodes(answers).nodes.union(answers.reachedFromHere)
    }

    /// At most one line for each kind of trouble, the worst first.
    var problems: [Problem] {
        let queues = model.failingQueues
        let text = "these queues refuse receives from some or all partitions: "
        let ofQueues = Problem(
            .queueUnavailable, text + PartitionNames.list(queues, namedMax: Self.unavailableNamedMax),
            fix: revive(Set(model.faulty), "and"))
        return ofTopics + (queues.isEmpty ? [] : [ofQueues])
    }

    private var ofTopics: [Problem] {
        if case .failure(let error) = answers.topics { return withoutListing(error) }
        var found: [Availability.PartitionState: Affected] = [:]
        for topic in answers.knownTopics {
            for partition in topic.partitions {
                let state = model.state(of: partition, in: topic)
                // A primary that does not answer here is a problem of its own.
                if state == .ok || state == .unknown && model.nodes[partition.primary] == .unknown { continue }
                found[state, default: Affected()].topics[topic.name, default: 0] += 1
                found[state]?.nodes.formUnion(nodes(toNameFor: state, partition))
            }
        }
        return found.sorted { $0.key > $1.key }.map(problem)
    }

    private func nodes(toNameFor state: Availability.PartitionState, _ partition: PartitionInfo) -> [NodeID] {
        switch state {
        case .unknown: [partition.primary]
        case .electing: partition.inSync.filter { model.nodes[$0] != .down }
        case .unavailable: partition.inSync.allSatisfy { model.nodes[$0] == .down } ? partition.inSync : model.faulty
        case .ok, .underReplicated, .notWritable: model.missing(of: partition)
        }
    }

    private func problem(_ state: Availability.PartitionState, _ affected: Affected) -> Problem {
        let (words, all) = (affected.words, names(affected.nodes, "and"))
        switch state {
        case .unavailable:
            let areDown = affected.nodes.allSatisfy { model.nodes[$0] == .down }
            let rest = areDown ? ", which had all records; if lost, see 'stormo topic elect --help'" : ""
            return Problem(.noData, "\(words) cannot be used", fix: revive(affected.nodes, "or") + rest)
        case .electing:
            return Problem(
                .noPrimary, "\(words) \(affected.verb("has", "have")) no active primary yet",
                fix:
                    "\(names(affected.nodes, "or")) takes over in a moment, ask again; if that lasts, their logs were lost or restored: see 'stormo topic elect --help'",
                isPassing: true)
        case .notWritable:
            return Problem(
                .notWritable, "\(words) \(affected.verb("takes", "take")) no records, too few replicas are in sync",
                fix: revive(affected.nodes, "or"))
        case .unknown:
            return Problem(
                .topicsUnknown, "the state of \(words) is unknown, \(all) did not answer in time",
                fix: "ask again; if that lasts, check the CPU and the network of \(all)", isPassing: true)
        case .ok, .underReplicated:
            let event = event(thatMends: affected.nodes)
            return Problem(
                .underReplicated, "\(words) \(affected.verb("is", "are")) under-replicated, without \(all)",
                fix: event.map { "they catch up by themselves once \($0)" } ?? "catching up, ask again in a moment",
                isPassing: event == nil)
        }
    }

    private func withoutListing(_ error: ClientError) -> [Problem] {
        let stopped = answers.cluster.ringMembers.filter { model.nodes[$0.id] == .down && !unreached.contains($0.id) }
        let fix =
            stopped.first.map { "\(names(Set(stopped.map(\.id)), "and")): \(Problem.start($0))" }
            ?? (model.faulty.isEmpty && !model.nodes.hasCuts
                ? "ask again in a moment" : revive(Set(model.faulty), "and"))
        let unknown = Problem(.topicsUnknown, "the topics are not known (\(error))", fix: fix)
        let partly = answers.knownTopics.flatMap { topic -> [String] in
            let lost = topic.partitions.filter { model.state(of: $0, in: topic).fails }
            return lost.count == topic.partitions.count ? [topic.name] : lost.map { "\(topic.name)/\($0.index)" }
        }
        let lost = ((answers.survivingTopics?.unreadable ?? []) + partly).sorted()
        let list = PartitionNames.list(lost, namedMax: Self.unavailableNamedMax)
        return
            (lost.isEmpty ? [] : [Problem(.noData, "these topics and partitions are unavailable: \(list)", fix: fix)])
            + [unknown]
    }

    private func names(_ nodes: Set<NodeID>, _ word: String) -> String {
        let names = nodes.map { labels[$0] }.sorted()
        return names.count < 2
            ? names.joined() : names.dropLast().joined(separator: ", ") + " \(word) " + (names.last ?? "")
    }

    /// Names only the nodes that are at fault, since the others catch up by themselves.
    private func revive(_ nodes: Set<NodeID>, _ word: String) -> String {
        let (faulty, running) = (nodes.intersection(model.faulty), nodes.intersection(unreached))
        if faulty.subtracting(running).isEmpty {
            if !running.isEmpty { return "let the other nodes reach \(names(running, word))" }
            return model.nodes.hasCuts ? "let the nodes reach each other" : "wait until the replicas have caught up"
        }
        let areDown = faulty.allSatisfy { model.nodes[$0] == .down }
        return areDown ? "start \(names(faulty, word))" : "get \(names(faulty, word)) to work again"
    }

    /// Nil if the replicas are only catching up.
    private func event(thatMends nodes: Set<NodeID>) -> String? {
        if nodes.subtracting(unreached).contains(where: { model.nodes[$0] == .down }) { return "it runs" }
        if nodes.contains(where: { [.full, .stalled, .hung].contains(model.nodes[$0]) }) {
            return "its disk takes writes"
        }
        return model.nodes.hasCuts || !nodes.isDisjoint(with: unreached) ? "the nodes reach each other" : nil
    }
}

enum PartitionNames {
    /// The first names, and how many follow.
    static func list(_ names: [String], namedMax: Int) -> String {
        names.prefix(namedMax).joined(separator: ", ")
            + (names.count > namedMax ? " and \(names.count - namedMax) more" : "")
    }
}
