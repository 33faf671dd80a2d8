import Settings
import StormoClient
package import Wire

/// Whether a node, or all nodes of a host, can be stopped without anybody noticing: what would be missing without them.
package struct DrainCheck {
    /// What would be missing without the node.
    package struct Obstacle: Sendable, Hashable {
        /// In words.
        package let text: String
        /// Whether waiting helps. It does not where there are too few replicas for any node to stop.
        package let isTemporary: Bool

        init(_ text: String, isTemporary: Bool = true) {
            self.text = text
            self.isTemporary = isTemporary
        }
    }

    private let answers: ClusterAnswers
    private let stopping: Set<NodeID>
    private let labels: NodeLabels
    /// The cluster without them, and without the nodes that cannot be relied on to take over.
    private let model: Availability
    /// The members that are down already.
    private let down: [NodeID]

    /// A node that is to be stopped.
    package init(_ node: RingMember, _ answers: ClusterAnswers) { self.init([node], answers) }

    /// Nodes that are to be stopped together.
    package init(_ nodes: [RingMember], _ answers: ClusterAnswers) {
        stopping = Set(nodes.map(\.id))
        self.answers = answers
        labels = NodeLabels(answers.cluster.ringMembers)
        let now = Availability(answers)
        down = now.members(.down)
        model = now.without(stopping.union(now.nodes.withdrawn).union(now.members(.unknown) + answers.reachedFromHere))
    }

    /// What has to be waited for, or put right, before the node is stopped; empty when it can be.
    package var obstacles: [Obstacle] {
        guard let ring = answers.cluster.ring else { return [Obstacle("there is no ring yet")] }
        // Who does not run takes nothing along.
        guard stopping.contains(where: { answers.cluster.state(of: $0) == .alive }) else { return [] }
        guard ring.next == nil else {
            return [Obstacle("the ring is being changed: keys are copied to their new owners")]
        }
        return unusableCredentials + lostKeys + lostPartitions + missedWrites
    }

    private var lostKeys: [Obstacle] {
        let lost = model.lostKeys(.write)
        guard lost.share > 0 else { return [] }
        let others = lost.missing.subtracting(stopping).map { labels[$0] }.sorted()
        let units = stopping.count > 1 ? "hosts" : "nodes"
        let lack = model.nodes.hasCuts ? "the nodes must reach each other first" : "there are too few \(units)"
        let reason = others.isEmpty ? lack : "\(others.joined(separator: ", ")) must work first"
        return [
            Obstacle(
                "\(lost.percent) of all keys would have no quorum: \(reason)",
                isTemporary: !others.isEmpty || model.nodes.hasCuts)
        ]
    }

    private var lostPartitions: [Obstacle] {
        let topics: [TopicInfo]
        do throws(ClientError) { topics = try answers.topics.get() } catch {
            return [Obstacle("the topics are not known (\(error))")]
        }
        return topics.sorted { $0.name < $1.name }.compactMap { topic in
            let affected = topic.partitions.filter {
                $0.replicas.contains(where: stopping.contains) && model.margin(of: $0, in: topic) < 0
            }
            guard let first = affected.first else { return nil }
            let what =
                "\(affected.count) \(affected.count == 1 ? "partition" : "partitions") of topic '\(topic.name)' would take no records: "
            let needed = topic.inSyncMinimum(of: first)
            guard first.replicas.count(where: { !stopping.contains($0) }) < needed else {
                return Obstacle(what + "too few other replicas are in sync")
            }
            guard first.replicas.count <= needed else {
                return Obstacle(what + "several of its replicas are on this host", isTemporary: false)
            }
            let all = first.replicas.count == 1 ? "its only replica" : "all \(needed) replicas"
            return Obstacle(
                what + "it needs \(all); 'stormo topic alter \(topic.name)' gives it more, or needs fewer in sync",
                isTemporary: false)
        }
    }

    private var unusableCredentials: [Obstacle] {
        guard stopping.contains(where: { answers.statistic(.credentialsUnusable, of: $0) > 0 }) else { return [] }
        return [Obstacle("it would not start again: its log names the secret or certificate that it cannot use")]
    }

    private var missedWrites: [Obstacle] {
        let names = down.map { labels[$0] }.sorted()
        let wait = down.isEmpty ? "" : ", which may need \(names.joined(separator: ", ")) to run"
        return answers.statistics.compactMap { report in
            guard let pending = (try? report.statistics.get())?[.hintsPending], pending > 0 else { return nil }
            return Obstacle(
                "\(labels[report.member.id]) still hands over \(Text.grouped(Double(pending))) writes that others have missed\(wait)"
            )
        }
    }
}
