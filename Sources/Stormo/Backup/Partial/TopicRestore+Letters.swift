import QueueCore
import StormoClient
import Wire

/// Keeps dead letters closed when their topic comes back with a new id, whether before their queue, with it or after it.
extension TopicRestore {
    /// The cluster's topic, if it is a restored copy of the saved one.
    func restoredLetters() async throws -> RestoredLetters? {
        guard let topic = try await BackupRetry.run({ try await client.topic(name) }), "\(topic.id)" != saved.id,
            [.same, .continued].contains(try await relation(to: topic))
        else { return nil }
        return letters(in: topic)
    }

    /// Call it before the first record is appended, so that no letter is ever open again. It can be repeated.
    func attachLettersOfLiveQueues(to topic: TopicInfo) async throws {
        let queues = try await BackupRetry.run { try await client.queues() }
        let names = Set(queues.filter { $0.configuration.deadLetterTopic == name }.map(\.name))
        guard !names.isEmpty else { return }
        var savedLetters: [String: [UInt8]] = [:]
        let keys = try entry.systemKeys()
        while let item = try keys.next() {
            if case .letters(let queue, _) = QueueKey(Key(item.key)), names.contains(queue) {
                savedLetters[queue] = item.value
            }
        }
        for queue in names.sorted() {
            try await BackupRetry.run {
                try await letters(in: topic).attach(queue, saved: savedLetters[queue], in: client)
            }
        }
    }

    private func letters(in topic: TopicInfo) -> RestoredLetters {
        RestoredLetters(savedID: saved.id, topic: topic.id, ends: saved.partitions.map(\.offsets.upperBound))
    }
}
