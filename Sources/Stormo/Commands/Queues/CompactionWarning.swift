import CommandKit
import Diagnosis
import StormoClient
import Wire

/// Warns when a command has left a queue on a compacted topic. The command has succeeded whatever happens here.
enum CompactionWarning {
    static func print(for topic: TopicInfo, by client: StormoClient) async {
        guard topic.configuration.cleanup == .compact else { return }
        do { print(CompactedQueues(try await client.queues(), topics: [topic])) } catch {
            Console.warning("the queues could not be read; in any on this topic, a job can replace waiting jobs")
        }
    }

    static func print(for queue: QueueInfo, by client: StormoClient) async {
        guard let topic = try? await client.topic(queue.configuration.topic) else { return }
        print(CompactedQueues([queue], topics: [topic]))
    }

    private static func print(_ queues: CompactedQueues) {
        if let warning = queues.warning { Console.warning(warning) }
    }
}
