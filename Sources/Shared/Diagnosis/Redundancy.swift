import StormoClient
import Wire

/// How many node failures a cluster tolerates as it is configured. Tolerating none may be deliberate, so it yields notes and no problem.
package struct Redundancy {
    /// Topics that one note names.
    private static let topicsNamedMax = 3

    /// Nodes that may be down while every key can still be read and written; nil without a ring.
    package let failuresTolerated: Int?
    /// The keys and topics that one failure makes unavailable, with the remedy.
    package let notes: [String]

    /// Judges the ring and the topics, whichever nodes are alive.
    package init(_ answers: ClusterAnswers) {
        guard let ring = answers.cluster.ring, !ring.members.isEmpty else {
            (failuresTolerated, notes) = (nil, [])
            return
        }
        failuresTolerated = ring.replicas - ring.quorum
        // Below three nodes, the topics have the same cause and remedy as the keys.
        notes = [Self.keys(ring), ring.members.count < 3 ? nil : Self.topics(answers)].compactMap(\.self)
    }

    private static func keys(_ ring: Ring) -> String? {
        guard ring.replicas <= ring.quorum else { return nil }
        let missing = 3 - ring.members.count
        let remedies = [
            missing > 0 ? "add \(missing == 1 ? "a node" : "\(missing) nodes") ('stormo ring add NODE')" : nil,
            ring.replicationFactor < 3 ? "run 'stormo ring set-replicas 3'" : nil,
        ].compactMap(\.self)
        let cause = ring.replicas == 1 ? "keys have one copy" : "keys need both of their 2 replicas"
        return "the cluster tolerates no node failure, \(cause): \(remedies.joined(separator: " and "))"
    }

    private static func topics(_ answers: ClusterAnswers) -> String? {
        let health = PartitionHealth(answers.cluster)
        let names = ((try? answers.topics.get()) ?? []).filter { topic in
            topic.partitions.contains { !$0.replicas.isEmpty && health.needed($0, topic) >= $0.replicas.count }
        }.map(\.name).sorted()
        guard !names.isEmpty else { return nil }
        let others = names.count > topicsNamedMax ? " and \(names.count - topicsNamedMax) more" : ""
        let list = names.prefix(topicsNamedMax).joined(separator: ", ") + others
        let subject = names.count == 1 ? "topic \(list) tolerates" : "topics \(list) tolerate"
        return "\(subject) no node failure, publishing needs every replica: see 'stormo topic alter --help'"
    }
}
