import QueueCore
import Wire

/// Looks for the latest dead letter of one message.
struct LetterLookup {
    enum Finding {
        case letter(MessageReport.Letter, DeadLetter, original: Record)
        case absent
        /// One step of a search has not reached all letters.
        case unsearched
        /// The dead-letter topic has removed letters, and the message's may have been among them.
        case removed
    }

    /// How much earlier than its record a letter can seem to be appended, by the clock of another primary.
    private static let clockMarginMs: UInt64 = 60_000

    let queue: OpenQueue
    let position: RecordPosition
    /// Both are nil if the topic has removed the record.
    let record: Record?
    let publishedMs: UInt64?

    private var client: StormoClient { queue.client }

    /// `deadCount` is the number of dead letters that the message's partition has had.
    func find(deadCount: UInt64) async throws(ClientError) -> Finding {
        guard deadCount > 0 else { return .absent }
        guard let letters = try await client.surveyTopic(queue.definition.deadLetterTopic)?.topic else {
            return .removed
        }
        let ids = try await topicIDs()
        var search = RecordSearch(letters, client: client, key: record?.key)
        if let publishedMs { await search.exclude(beforeMs: publishedMs - min(publishedMs, Self.clockMarginMs)) }
        await search.run(limit: 1) { isLetter($0, topicIDs: ids) }
        // The letters of releases before 0.6.0 have no topic id, so their time tells the lives of an owning queue apart.
        if let match = search.matches.first, let origin = DeadLetter(match.record),
            DeadLetter.topicID(of: match.record) != nil || match.appendedMs >= queue.definition.ownership.createdMs
        {
            let isOpen = try await QueueLetters(queue).isOpen(match.position)
            let letter = MessageReport.Letter(
                topic: letters.name, position: match.position, storedMs: match.appendedMs, isOpen: isOpen)
            return .letter(letter, origin, original: DeadLetter.original(of: match.record))
        }
        guard search.next == nil, search.skipped.isEmpty else { return .unsearched }
        return try await wouldHaveLetter(letters, deadCount: deadCount) ? .absent : .removed
    }

    /// The ids under which the position has meant this record: the topic's own, and those before its restores.
    private func topicIDs() async throws(ClientError) -> [TopicID] {
        let ancestors = try await client.origin(of: queue.topic)?.ancestors ?? []
        let sharing = ancestors.filter {
            position.offset < $0.offsets.dropFirst(Int(position.partition)).first?.upperBound ?? 0
        }
        return [queue.topic.id] + sharing.map(\.id)
    }

    private func isLetter(_ candidate: Record, topicIDs: [TopicID]) -> Bool {
        guard let origin = DeadLetter(candidate), origin.position == position, origin.group == queue.name,
            origin.topic == queue.definition.topic, DeadLetter.topicID(of: candidate).map(topicIDs.contains) ?? true
        else { return false }
        // An unclean election gives an offset to another record of the same topic.
        return record.map { $0.value == candidate.value && $0.timestampMs == candidate.timestampMs } ?? true
    }

    /// Whether the topic still has all letters that were stored since the message's publish.
    private func wouldHaveLetter(_ letters: TopicInfo, deadCount: UInt64) async throws(ClientError) -> Bool {
        let (logs, settings) = (letters.partitions.compactMap(\.extent), letters.configuration)
        guard settings.cleanup == .delete, logs.reduce(0, { $0 + $1.highWatermark }) >= deadCount else { return false }
        let restored = try await client.origin(of: letters)?.ancestors.first?.offsets ?? []
        if logs.allSatisfy({ $0.firstOffset == 0 }), restored.allSatisfy({ $0.lowerBound == 0 }) { return true }
        guard let publishedMs, settings.retentionBytes == 0, !queue.definition.ownership.handsOverLetters else {
            return false
        }
        let (keptMs, nowMs) = (
            settings.retentionMs > 0 ? settings.retentionMs : LetterExpiry.keptMs, client.timeOfDayMs
        )
        return nowMs - min(nowMs, publishedMs) + Self.clockMarginMs < keptMs
    }
}
