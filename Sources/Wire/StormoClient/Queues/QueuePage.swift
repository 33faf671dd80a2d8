import QueueCore
public import Wire

/// Messages of a queue that were looked at, and not taken.
public struct QueuePage: Sendable {
    /// Which messages a page has.
    public enum State: String, CaseIterable, Sendable {
        case inFlight = "in_flight"
        case delayed
        /// Dead letters that were neither redriven nor discarded.
        case dead
    }

    /// One message. Times are in milliseconds.
    public struct Item: Sendable {
        /// The position in the queue's topic, also for a dead letter.
        public var position: RecordPosition
        /// Nil if the topic has removed it.
        public var record: Record?
        /// Its deliveries so far.
        public var attempt: Int
        /// Its deadline or the end of its delay, since 1970; nil for a dead letter.
        public var dueMs: UInt64?
        /// How long its worker has had it, if that is known.
        public var ageMs: UInt64?
        /// Why it is a dead letter, or why it was nacked with a delay of five seconds or more.
        public var reason: String?
        /// When its dead letter was stored, since 1970.
        public var deadMs: UInt64?

        /// See `QueueMessage.id`.
        public var id: String { position.messageID }
    }

    public private(set) var items: [Item] = []
    /// Where the next page begins; nil after the last one. Any page may be short or empty.
    public internal(set) var next: RecordPosition?
    /// For dead letters: the end of those that exist now, on all pages.
    public internal(set) var until: DeadLetterBound?
    private let limit: Int
    private var bytes = 0

    init(limit: Int) { self.limit = limit }

    var isFull: Bool { items.count >= limit || bytes >= QueueLimits.batchBytesMax }

    mutating func add(_ item: Item) {
        items.append(item)
        bytes += item.record?.encodedCount ?? 0
    }

    /// Returns a page of the unsettled messages that only their copies hold.
    package static func copies(of name: String, from start: RecordPosition?, limit: Int, client: StormoClient)
        async throws(QueueError) -> QueuePage
    {
        let queue = try await OpenQueue(name, client: client)
        return try await inCluster { () throws(ClientError) -> QueuePage in
            var page = QueuePage(limit: limit)
            try await page.fillWithCopies(of: queue, from: start ?? RecordPosition(partition: 0, offset: 0))
            return page
        }
    }

    private mutating func fillWithCopies(of queue: OpenQueue, from start: RecordPosition) async throws(ClientError) {
        let logs = try await queue.client.offsets(of: queue.topic)
        // A restored log begins with a gap in place of the removed records.
        let saved = try await queue.client.origin(of: queue.topic)?.ancestors.first?.offsets ?? []
        for (index, log) in logs.enumerated().dropFirst(Int(start.partition)) {
            let first = index == start.partition ? start.offset : 0
            let end = max(log.lowerBound, saved.dropFirst(index).first?.lowerBound ?? 0)
            guard first < end else { continue }
            let partition = queue.partition(UInt32(index))
            let state = try await partition.state()
            var cache = try await partition.shelves(of: state)
            let nowMs = queue.client.router.nowMs
            for message in state.copiedMessages(in: first..<end, limit: limit + 1, loaded: cache.shelves, nowMs: nowMs)
            {
                let position = RecordPosition(partition: partition.index, offset: message.offset)
                guard !isFull else {
                    next = position
                    return
                }
                let record = try await partition.record(
                    at: message.offset, copyExpiryMs: message.copyExpiryMs, cache: &cache)
                add(Item(position: position, record: record, attempt: message.attempt))
            }
        }
    }

    /// Adds a queue's messages in flight, or its delayed ones.
    mutating func fill(with wanted: State, of queue: OpenQueue, from start: RecordPosition) async throws(ClientError) {
        for index in queue.topic.partitions.map(\.index) where index >= start.partition {
            let partition = queue.partition(index)
            let (state, nowMs) = (try await partition.state(), queue.client.router.nowMs)
            var cache = QueueRecords()
            if wanted == .delayed { cache = try await partition.shelves(of: state) }
            let messages =
                wanted == .delayed
                ? state.delayedMessages(cache.shelves, nowMs: nowMs)
                : state.messagesInFlight(queue.definition.policy, nowMs: nowMs)
            let rest = messages.filter { index > start.partition || $0.offset >= start.offset }
            let explained = Array(rest.prefix(wanted == .delayed ? limit - items.count : 0))
            let reasons = try await partition.reasons(of: explained)
            for (place, message) in rest.enumerated() {
                let position = RecordPosition(partition: index, offset: message.offset)
                guard !isFull else {
                    next = position
                    return
                }
                let record = try await partition.record(
                    at: message.offset, copyExpiryMs: message.copyExpiryMs, cache: &cache)
                let ageMs = message.deliveredMs.map { nowMs - min(nowMs, $0) }
                let reason = place < reasons.count ? reasons[place] : nil
                add(
                    Item(
                        position: position, record: record, attempt: message.attempt,
                        dueMs: queue.client.timeOfDayMs(ofClusterMs: message.dueMs), ageMs: ageMs, reason: reason
                    ))
            }
        }
    }
}
