import QueueCore
package import Wire

/// What a queue knows of one message. Times are times of day, in milliseconds since 1970.
package struct MessageReport: Sendable {
    /// The raw values appear in the HTTP API. The first ones are those of `QueueStanding.Phase`.
    package enum State: String, CaseIterable, Sendable {
        case ready, blocked, delayed
        case inFlight = "in_flight"
        case dying, lost, settled
        /// It has a dead letter that was neither redriven nor discarded.
        case dead
        /// It was published before the position at which the queue began.
        case beforeStart = "before_start"
    }

    /// The message's latest record in the dead-letter topic.
    package struct Letter: Sendable {
        package let topic: String
        package let position: RecordPosition
        /// When the dead-letter topic appended it.
        package let storedMs: UInt64
        /// False once it was redriven or discarded.
        package let isOpen: Bool
    }

    package let position: RecordPosition
    package let topic: String
    package fileprivate(set) var state = State.settled
    /// Nil if neither the topic, nor a copy, nor a dead letter has it.
    package fileprivate(set) var record: Record?
    /// Nil if the topic has removed the record.
    package fileprivate(set) var publishedMs: UInt64?
    /// Its deliveries so far; nil if the queue has forgotten them.
    package fileprivate(set) var attempt: Int?
    /// When the worker of a message in flight got it.
    package fileprivate(set) var deliveredMs: UInt64?
    /// The deadline of a message in flight, or the end of a delay.
    package fileprivate(set) var dueMs: UInt64?
    package fileprivate(set) var reason: String?
    package fileprivate(set) var predecessor: RecordPosition?
    /// The earlier records of its partition that the queue has not looked at yet.
    package fileprivate(set) var recordsAhead: UInt64 = 0
    package fileprivate(set) var letter: Letter?
    /// Whether a settled message may have a dead letter that one step of a search has not reached.
    package fileprivate(set) var isLetterUnknown = false
}

extension StormoClient {
    /// Returns nil if the queue's topic has never had a record at this position.
    package func report(on position: RecordPosition, in name: String) async throws(QueueError) -> MessageReport? {
        let queue = try await OpenQueue(name, client: self)
        guard Int(position.partition) < queue.topic.partitions.count else { return nil }
        return try await inCluster { () throws(ClientError) in try await MessageReport(position, in: queue) }
    }
}

extension MessageReport {
    fileprivate init?(_ position: RecordPosition, in queue: OpenQueue) async throws(ClientError) {
        (self.position, topic) = (position, queue.topic.name)
        let (client, partition, offset) = (queue.client, queue.partition(position.partition), position.offset)
        let log = try await client.router.find(
            queue.topic.name, partition: position.partition, .earliest, incarnation: queue.topic.id)
        guard offset < log.highWatermark else { return nil }
        if offset >= log.firstOffset { try await readRecord(in: queue) }
        var stored = try await partition.state()
        var cache = try await partition.shelves(of: stored)
        stored.follow(queue.past.cuts[position.partition] ?? LogCuts(), nowMs: client.router.nowMs)
        let standing = stored.standing(
            of: offset, key: record?.key, queue.definition.policy, loaded: cache.shelves, firstOffset: log.firstOffset,
            nowMs: client.router.nowMs)
        state = State(rawValue: standing.phase.rawValue) ?? .settled
        (reason, recordsAhead) = (standing.reason, standing.recordsAhead)
        predecessor = standing.predecessor.map { RecordPosition(partition: position.partition, offset: $0) }
        guard state != .settled else {
            if stored.dead > 0 { try await findLetter(in: queue) }
            let start = queue.definition.initialState(of: position.partition).next
            if letter == nil, offset < start { state = .beforeStart }
            return
        }
        attempt = standing.sighting?.attempt ?? 0
        guard let sighting = standing.sighting else { return }
        if record == nil {
            record = try await partition.record(at: offset, copyExpiryMs: sighting.copyExpiryMs, cache: &cache)
        }
        if state == .inFlight || state == .delayed { dueMs = client.timeOfDayMs(ofClusterMs: sighting.dueMs) }
        if state == .inFlight { deliveredMs = sighting.deliveredMs.map { client.timeOfDayMs(ofClusterMs: $0) } }
        if state == .delayed { reason = try await partition.reasons(of: [sighting]).first ?? nil }
    }

    private mutating func readRecord(in queue: OpenQueue) async throws(ClientError) {
        let (client, offset) = (queue.client, position.offset)
        do throws(ClientError) {
            let batches = try await client.router.batches(
                queue.topic, partition: position.partition, from: offset, bytesMax: 1)
            guard let batch = batches.first else { return }
            record = try StormoClient.coding(batch.entries).first { $0.offset == offset }?.record
            if record != nil { publishedMs = client.timeOfDayMs(ofClusterMs: batch.appendedMs) }
        } catch {
            guard case .refused(.offsetOutOfRange, _) = error else { throw error }
        }
    }

    private mutating func findLetter(in queue: OpenQueue) async throws(ClientError) {
        let (client, definition, wanted) = (queue.client, queue.definition, position)
        guard let letters = try await client.surveyTopic(definition.deadLetterTopic)?.topic else { return }
        var search = RecordSearch(letters, client: client, key: record?.key)
        if let publishedMs { await search.exclude(beforeMs: publishedMs - min(publishedMs, Self.clockMarginMs)) }
        await search.run(limit: 1) { record in
            guard let origin = DeadLetter(record) else { return false }
            return origin.position == wanted && origin.group == queue.name && origin.topic == definition.topic
        }
        guard let match = search.matches.first, let origin = DeadLetter(match.record) else {
            isLetterUnknown = search.next != nil || !search.skipped.isEmpty
            return
        }
        var closed = ClosedLetters()
        if let stored = try await client.get(QueueKey.letters(queue: queue.name, id: definition.id).key) {
            do { closed = try ClosedLetters(stored.value) } catch { throw QueueDirectory.unreadable(queue.name, error) }
        }
        try await closed.follow(letters, client: client)
        let place = match.position
        let isOpen = closed.firstOpen(from: place.offset, in: place.partition) == place.offset
        letter = Letter(topic: letters.name, position: place, storedMs: match.appendedMs, isOpen: isOpen)
        (reason, record) = (origin.reason, record ?? DeadLetter.original(of: match.record))
        if isOpen { (state, attempt) = (.dead, origin.attempts) }
    }

    /// How much earlier than its record a letter can seem to be appended, by the clock of another primary.
    private static let clockMarginMs: UInt64 = 60_000
}

extension QueuePartition {
    /// Reads all shelves of a state into a new cache.
    func shelves(of state: QueueState) async throws(ClientError) -> QueueRecords {
        var cache = QueueRecords()
        while case let missing = cache.shelves.missing(in: state), !missing.isEmpty {
            let loaded = try await load(missing)
            do { try cache.insert(loaded) } catch { throw QueueDirectory.unreadable(name, error) }
        }
        return cache
    }
}
