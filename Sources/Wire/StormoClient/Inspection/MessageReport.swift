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

    /// How a settled message has left the queue. The raw values appear in the HTTP API.
    package enum Outcome: String, CaseIterable, Sendable {
        case acknowledged, purged, skipped, unknown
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
    package fileprivate(set) var outcome = Outcome.unknown
    /// When its purge, or the seek that skipped it, began.
    package fileprivate(set) var droppedMs: UInt64?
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
            try await explainSettlement(in: queue, stored, firstOffset: log.firstOffset)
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

    /// A state forgets why it has settled a message, so a message counts as acknowledged once every other end is ruled out.
    private mutating func explainSettlement(in queue: OpenQueue, _ stored: QueueState, firstOffset: Offset)
        async throws(ClientError)
    {
        let (partition, offset) = (position.partition, position.offset)
        let isCompacted = queue.topic.configuration.cleanup != .delete || offset >= firstOffset
        var hasOtherEnd = record == nil && (stored.lost > 0 || isCompacted)
        let lookup = LetterLookup(queue: queue, position: position, record: record, publishedMs: publishedMs)
        let finding = try await lookup.find(deadCount: stored.dead)
        // The ledger is written before a removal, so it is read after the state and the letters.
        let drops = try await queue.ledger.read()
        switch finding {
        case .letter(let found, let origin, let original):
            (letter, reason, record) = (found, origin.reason, record ?? original)
            if found.isOpen { (state, attempt) = (.dead, origin.attempts) }
            hasOtherEnd = hasOtherEnd || found.storedMs <= (drops?.discardedMs ?? 0) + Self.clockMarginMs
        case .unsearched: (isLetterUnknown, hasOtherEnd) = (true, true)
        case .removed: hasOtherEnd = true
        case .absent: break
        }
        let start = queue.definition.initialState(of: partition).next
        if letter == nil, offset < start, drops?.wasRewound(to: offset, in: partition) != true { state = .beforeStart }
        guard state == .settled, let drops else { return }
        guard let drop = drops.drop(of: offset, in: partition) else {
            if !hasOtherEnd { outcome = .acknowledged }
            return
        }
        // After an unclean election or a salvage, another record has the dropped one's offset.
        let cutMs = stored.rewoundMs > 0 ? queue.client.timeOfDayMs(ofClusterMs: stored.rewoundMs) : 0
        guard drop.cause != .unknown, max(cutMs, publishedMs ?? 0) <= drop.atMs + Self.clockMarginMs else { return }
        (outcome, droppedMs) = (drop.cause == .purge ? .purged : .skipped, drop.atMs)
    }

    /// How far the times of a client and a primary may differ.
    private static let clockMarginMs: UInt64 = 2_000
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
