import StormoClient
package import Wire

/// Finds settings that tolerate few node failures. They may be deliberate, so they yield notes and no problem.
package struct Redundancy {
    /// Topics that one note names.
    private static let topicsNamedMax = 3

    /// The keys that one failure makes unavailable, and the topics that lower the tolerance, with the remedy.
    package let notes: [String]

    /// Judges the ring and the topics, whichever nodes are alive.
    package init(_ answers: ClusterAnswers) {
        guard let ring = answers.cluster.ring, !ring.members.isEmpty else {
            notes = []
            return
        }
        let topics = ((try? answers.topics.get()) ?? []).compactMap { topic in
            topic.partitions.filter { !$0.replicas.isEmpty }.map { $0.replicas.count - topic.inSyncMinimum(of: $0) }
                .min()
                .map { (name: topic.name, tolerated: $0) }
        }
        let least = topics.map(\.tolerated).reduce(ring.replicas - ring.quorum, min)
        let isOfTopics = least == 0 || least < ring.replicas - ring.quorum
        let weakest = isOfTopics ? topics.filter { $0.tolerated == least }.map(\.name).sorted() : []
        // Below three nodes, the topics have the same cause and remedy as the keys.
        notes = [Self.keys(ring), ring.members.count < 3 ? nil : Self.topics(weakest, tolerating: least)].compactMap(
            \.self)
    }

    /// Why the keys tolerate no node failure, and the remedy; nil if they tolerate one.
    package static func keys(_ ring: Ring) -> String? {
        guard ring.replicas <= ring.quorum else { return nil }
        let missing = 3 - ring.members.count
        let remedies = [
            missing > 0 ? "add \(missing == 1 ? "a node" : "\(missing) nodes") ('stormo ring add NODE')" : nil,
            ring.replicationFactor < 3 ? "run 'stormo ring set-replicas 3'" : nil,
        ].compactMap(\.self)
        let cause = ring.replicas == 1 ? "keys have one copy" : "keys need both of their 2 replicas"
        return "the cluster tolerates no node failure, \(cause): \(remedies.joined(separator: " and "))"
    }

    private static func topics(_ names: [String], tolerating failures: Int) -> String? {
        guard !names.isEmpty else { return nil }
        let others = names.count > topicsNamedMax ? " and \(names.count - topicsNamedMax) more" : ""
        let list = names.prefix(topicsNamedMax).joined(separator: ", ") + others
        let subject = names.count == 1 ? "topic \(list) tolerates" : "topics \(list) tolerate"
        let limit =
            failures == 0
            ? "no node failure, publishing needs every replica"
            : "only \(failures) node failure\(failures == 1 ? "" : "s"), fewer than the keys"
        return "\(subject) \(limit): see 'stormo topic alter --help'"
    }
}
