import QueueCore
import Wire
import WireTransport

/// Frees the topic `NAME.dead` of a queue that owns its topic. It touches only that queue's closed letters, and nothing while another
/// queue or a consumer group uses the topic.
struct LetterTopic {
    /// How long a queue's deletion reads letters, after which the unread ones stay, in milliseconds.
    private static let readMsMax: UInt64 = 3_000

    private let client: StormoClient
    private let queue: String
    private let definition: QueueDefinition
    private let topic: TopicInfo
    private let expiry: LetterExpiry
    private let logs: [Range<Offset>]
    /// The first open letter of each partition.
    private let closed: LetterExpiry.Mark

    /// Nil unless the queue has closed letters in such a topic, and no user has given that a retention.
    init?(of queue: String, _ definition: QueueDefinition, client: StormoClient) async throws(ClientError) {
        let name = definition.deadLetterTopic
        guard definition.policy.ownsTopic, name == QueueConfiguration.defaultDeadLetterTopic(of: queue),
            let stored = try await client.get(QueueKey.letters(queue: queue, id: definition.id).key),
            var letters = try? ClosedLetters(stored.value), letters.count > 0,
            let register = try await client.get(TopicRegister.key(name)).flatMap({ TopicRegister($0.value) }),
            register.id == letters.topicID, register.owner == nil, register.configuration.keepsEverything,
            let topic = try await client.topic(name), topic.id == register.id
        else { return nil }
        let logs = try await client.offsets(of: topic)
        letters.follow(try await TopicPast.cuts(of: topic.partitions, in: topic.id, client: client))
        (self.client, self.queue, self.definition, self.topic, self.logs) = (client, queue, definition, topic, logs)
        expiry = register.letters ?? LetterExpiry()
        closed = LetterExpiry.Mark(
            closedMs: stored.version.time.milliseconds,
            bounds: logs.enumerated().map { min(letters.firstOpen(from: $1.lowerBound, in: UInt32($0)), $1.upperBound) }
        )
    }

    /// Lets the primaries delete the letters that have been closed for `LetterExpiry.keptMs`.
    func expireLetters(nowMs: UInt64) async throws(ClientError) {
        var next = expiry
        let due = [closed, expiry.ageing].compactMap(\.self).first { $0.closedMs + LetterExpiry.keptMs < nowMs }
        if due != nil || expiry.ageing == nil { next.ageing = closed }
        if let due, logs.indices.contains(where: { due[UInt32($0)] > logs[$0].lowerBound }), try await !isShared() {
            var boundsMs: [UInt64] = []
            for index in 0..<UInt32(logs.count) {
                boundsMs.append(try await readOwnLetters(in: index, before: min(due[index], closed[index])).keptFromMs)
            }
            next.expired = LetterExpiry.Mark(closedMs: due.closedMs, bounds: boundsMs)
        }
        if next != expiry { try await store(next) }
    }

    /// Prepares the queue's deletion, after which no letter is closed. It leaves the primaries a mark, by which they delete
    /// the closed ones after their week. Returns the topic's id instead if it has only letters whose week is over.
    func retire(nowMs: UInt64) async throws(ClientError) -> TopicID? {
        guard try await !isShared() else { return nil }
        let deadlineMs = SystemClock.monotonicMs + Self.readMsMax
        var (boundsMs, isAll) = ([UInt64](), true)
        for index in 0..<UInt32(logs.count) {
            let own = try await readOwnLetters(in: index, before: closed[index], deadlineMs: deadlineMs)
            boundsMs.append(own.keptFromMs)
            isAll = isAll && own.isAll
        }
        if isAll, closed.closedMs + LetterExpiry.keptMs < nowMs || logs.allSatisfy(\.isEmpty),
            try await client.offsets(of: topic).map(\.upperBound) == logs.map(\.upperBound)
        {
            return topic.id
        }
        var last = LetterExpiry()
        last.expired = LetterExpiry.Mark(closedMs: closed.closedMs, bounds: boundsMs)
        try await store(last)
        return nil
    }

    private func store(_ expiry: LetterExpiry) async throws(ClientError) {
        try await client.changeRegister(ofTopic: topic.name) { [id = topic.id] in
            if $0.id == id { $0.letters = expiry }
        }
    }

    private func isShared() async throws(ClientError) -> Bool {
        try await client.unusedTopics(among: [topic.id: topic.name], exceptBy: queue).isEmpty
    }

    /// Reads a partition up to the first batch that must stay, and returns an append time that no such batch falls below.
    /// `ClosedLetters` also covers the records of other writers, and of an earlier queue with this name.
    private func readOwnLetters(in index: UInt32, before end: Offset, deadlineMs: UInt64 = .max)
        async throws(ClientError)
        -> (keptFromMs: UInt64, isAll: Bool)
    {
        let log = logs[Int(index)]
        var (next, lastMs) = (log.lowerBound, UInt64(0))
        while next < log.upperBound {
            let batches = try await client.batches(topic, partition: index, from: next)
            guard !batches.isEmpty, SystemClock.monotonicMs < deadlineMs else { return (lastMs, false) }
            for batch in batches {
                guard batch.endOffset <= end, try isOwn(batch) else {
                    return (min(lastMs + 1, batch.appendedMs), false)
                }
                (next, lastMs) = (batch.endOffset, batch.appendedMs)
            }
        }
        return (lastMs + 1, true)
    }

    private func isOwn(_ batch: RecordBatch) throws(ClientError) -> Bool {
        let isOfThisLife = client.timeOfDayMs(ofClusterMs: batch.appendedMs) >= definition.ownership.createdMs
        return try StormoClient.coding(batch.entries).allSatisfy { entry in
            isOfThisLife && DeadLetter(entry.record).map { $0.group == queue && $0.topic == definition.topic } == true
        }
    }
}

extension StormoClient {
    /// The topics that no consumer group reads, and that no queue but `queue` reads or puts its letters in.
    func unusedTopics(among names: [TopicID: String], exceptBy queue: String? = nil) async throws(ClientError)
        -> Set<TopicID>
    {
        let others = try await QueueListing(client: self).all().filter { $0.name != queue }.map(\.definition)
        let named = Set(others.flatMap { [$0.topic, $0.deadLetterTopic] })
        let unnamed = Set(names.filter { !named.contains($0.value) }.keys)
        guard !unnamed.isEmpty else { return [] }
        return unnamed.subtracting(try await GroupListing(client: self).positions(of: nil).map(\.partition.topic))
    }

    /// The offsets that each partition has now.
    func offsets(of topic: TopicInfo) async throws(ClientError) -> [Range<Offset>] {
        try await pipelined(topic.partitions.map(\.index), inFlightMax: QueueLimits.requestsAtOnceMax) {
            [router] index throws(ClientError) in
            let ends = try await router.find(topic.name, partition: index, .earliest, incarnation: topic.id)
            return ends.firstOffset..<max(ends.firstOffset, ends.highWatermark)
        }
    }
}
