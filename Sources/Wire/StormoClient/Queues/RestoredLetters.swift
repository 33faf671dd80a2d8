import QueueCore
package import Wire

/// A dead-letter topic that a restore has given a new id. Its letters have kept their offsets.
package struct RestoredLetters: Sendable {
    /// The topic's id in the backup, as text.
    private let savedID: String
    private let topic: TopicID
    /// Where each saved partition ends.
    private let ends: [Offset]

    package init(savedID: String, topic: TopicID, ends: [Offset]) {
        self.savedID = savedID
        self.topic = topic
        self.ends = ends
    }

    /// Carries stored `ClosedLetters` over to the new id; nil unless they belong to the saved topic.
    func move(_ stored: [UInt8]?) -> [UInt8]? {
        guard let stored, var letters = try? ClosedLetters(stored), letters.topicID.map({ "\($0)" }) == savedID else {
            return nil
        }
        letters.move(to: topic, ends: ends)
        return letters.encoded
    }

    /// Carries over the closed letters of a live queue, or those of the backup if the queue has forgotten the saved topic.
    package func attach(_ queue: String, saved: [UInt8]?, in client: StormoClient) async throws(QueueError) {
        guard let definition = try await QueueDirectory(client: client).definition(of: queue)?.value else { return }
        _ = try await inCluster { () throws(ClientError) in
            try await client.update(QueueKey.letters(queue: queue, id: definition.id).key) { present in
                guard present.flatMap({ try? ClosedLetters($0.value) })?.topicID != topic,
                    let moved = move(present?.value) ?? move(saved)
                else { return .keep }
                return .set(moved)
            }
        }
    }
}
