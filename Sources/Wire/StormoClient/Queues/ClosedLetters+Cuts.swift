import QueueCore
import Wire

extension ClosedLetters {
    /// Keeps only the offsets that still mean the same letters in `topic`.
    mutating func follow(_ topic: TopicInfo?, client: StormoClient) async throws(ClientError) {
        attach(to: topic?.id)
        guard let topic else { return }
        let cuts = try await TopicPast.cuts(of: topic.partitions, in: topic.id, client: client)
        if !cuts.isEmpty { follow(cuts) }
    }
}
