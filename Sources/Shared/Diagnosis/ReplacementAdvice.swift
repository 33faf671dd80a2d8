import StormoClient
import Wire

/// Decides whether replacing nodes may be advised. It gives their data up, so all of that must be elsewhere.
struct ReplacementAdvice {
    private let answers: ClusterAnswers

    init(_ answers: ClusterAnswers) { self.answers = answers }

    /// Returns what to do instead for nodes that are lost; nil if they can be replaced now.
    func obstacle(for nodes: [NodeID]) -> String? {
        guard answers.cluster.ring != nil else { return nil }
        // A change of the ring would not wait for the far side of a split.
        let model = Availability(answers).without(nodes + answers.reachedFromHere)
        guard model.servesAllKeys(.read) else {
            return
                "keep all data directories, because some keys lack a majority, and see 'stormo backup salvage --help'"
        }
        let topics = (try? answers.topics.get()) ?? []
        let holdsLastCopy = topics.flatMap(\.partitions).contains {
            $0.inSync.allSatisfy { model.nodes[$0] == .down } && $0.inSync.contains(where: nodes.contains)
        }
        if holdsLastCopy {
            return
                "keep its data directory, which has the last current copy of a partition, and see 'stormo topic elect --help'"
        }
        return nil
    }

    /// The command that replaces the nodes, or what stands in its way.
    func text(for nodes: [NodeID], _ arguments: String) -> String {
        let wait = answers.cluster.ring?.next == nil ? "" : " once the ring's present change has ended or was aborted"
        return obstacle(for: nodes) ?? "run 'stormo ring replace \(arguments)'\(wait)"
    }
}
