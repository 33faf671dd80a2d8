package import StormoClient
package import Wire

/// Finds the queues that read a compacted topic, where a job replaces the waiting jobs of its key. That may be intended, so it is
/// never a problem.
package struct CompactedQueues {
    private static let namedMax = 3

    private let names: [String]

    /// A queue whose topic is not among `topics` does not count.
    package init(_ queues: [QueueInfo], topics: [TopicInfo]) {
        let compacted = Set(topics.filter { $0.configuration.cleanup == .compact }.map(\.name))
        names = queues.filter { !$0.isTopicDeleted && compacted.contains($0.configuration.topic) }.map(\.name)
    }

    /// Nil without such a queue.
    package var warning: String? {
        guard !names.isEmpty else { return nil }
        let named = names.prefix(Self.namedMax).map { "'\($0)'" } + (names.count > Self.namedMax ? ["…"] : [])
        let list = named.joined(separator: ", ")
        let subject = names.count == 1 ? "queue \(list) reads" : "\(names.count) queues (\(list)) read"
        return "\(subject) a compacted topic, so a job can replace the waiting jobs of its key: "
            + "'stormo topic alter TOPIC --cleanup delete' ends that"
    }
}
