import QueueCore
import Wire

extension StoredFormat {
    /// Version 2 of `ClosedLetters`.
    static let rewoundLetters = StoredFormat(
        "dead letters after an unclean election", feature: .sixthRelease, roles: [.gateway, .tool, .agent])
}

extension ClosedLetters {
    /// Keeps only the offsets that still mean the same letters in `topic`. It ignores unclean elections while a connected process
    /// could not read the result.
    mutating func follow(_ topic: TopicInfo?, client: StormoClient) async throws(ClientError) {
        attach(to: topic?.id)
        guard let topic else { return }
        let cuts = try await TopicPast.cuts(of: topic.partitions, in: topic.id, client: client)
        if !cuts.isEmpty, (try? await client.require(.rewoundLetters)) != nil { follow(cuts) }
    }
}
