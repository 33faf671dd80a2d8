import QueueCore
public import Wire

/// Work queues. A queue is a named, durable subscription to one topic, whose messages are shared by any number of workers and
/// settled one by one.
extension StormoClient {
    // MARK: Managing

    /// Creates a queue, and its topic if that does not exist. Returns false when the queue exists with the same settings, and
    /// throws `conflict` when it has others. `start` applies to the present partitions; added ones are read from their beginning.
    @discardableResult
    public func createQueue(
        _ name: String, _ configuration: QueueConfiguration, from start: OffsetQuery = .earliest
    ) async throws(QueueError) -> Bool {
        try await QueueDirectory(client: self).create(name, configuration, from: start) { existing in
            let labels = (existing.attributes, existing.tags)
            existing = configuration
            (existing.attributes, existing.tags) = labels
        }.isNew
    }

    /// The same, but compares only the topic and the settings that `configure` sets, so an operator's other changes stay.
    @discardableResult
    public func createQueue(
        _ name: String, topic: String, from start: OffsetQuery = .earliest,
        _ configure: (inout QueueConfiguration) -> Void = { _ in }
    ) async throws(QueueError) -> Bool {
        var configuration = QueueConfiguration(topic: topic)
        configure(&configuration)
        return try await QueueDirectory(client: self).create(name, configuration, from: start) {
            $0.topic = topic
            configure(&$0)
        }.isNew
    }

    /// Returns all queues with their backlogs, in the order of their names.
    public func queues() async throws(QueueError) -> [QueueInfo] {
        try await QueueListing(client: self).describe(nil)
    }

    /// Returns a queue's settings and backlog; nil when it does not exist.
    public func queue(_ name: String) async throws(QueueError) -> QueueInfo? {
        try await QueueListing(client: self).describe(name).first
    }

    /// Changes a queue's settings, and pauses or resumes it. Settled messages stay settled. The call takes a second, in which the
    /// other clients learn of the change. `change` runs again if another change comes first.
    public func alterQueue(
        _ name: String, isPaused: Bool? = nil, _ change: (inout QueueConfiguration) -> Void = { _ in }
    ) async throws(QueueError) {
        try await QueueDirectory(client: self).alter(name, isPaused: isPaused, change)
    }

    /// Deletes a queue and ends its waiting receives. Returns false when it did not exist. A topic that the queue owns goes with
    /// it, and so do its delayed records. Open dead letters and shared topics stay. After a `cluster` error, repeat the call.
    @discardableResult
    public func deleteQueue(_ name: String) async throws(QueueError) -> Bool {
        try await QueueDirectory(client: self).delete(name)
    }

    /// Drops all ready, in-flight and delayed messages, and the scheduled ones if the queue owns its topic. Dead letters stay.
    /// A message that arrives during the call may be dropped too. After a `cluster` error, repeat the call.
    public func purgeQueue(_ name: String) async throws(QueueError) {
        try await QueueDirectory(client: self).purge(name)
    }

    /// Moves a queue to a position, in one partition or in all, and returns the positions. Every record from there on is delivered
    /// afresh, acknowledged or not, and no earlier one is. After a `cluster` error some partitions may have moved.
    @discardableResult
    public func seek(
        queue: String, partition: UInt32? = nil, to place: OffsetQuery
    ) async throws(QueueError) -> [RecordPosition] {
        try await QueueDirectory(client: self).seek(queue, partition: partition, to: place)
    }

    /// Shows up to `limit` messages without taking them. `start` is the `next` of the previous page.
    public func peek(
        _ queue: String, _ state: QueuePage.State, from start: RecordPosition? = nil, limit: Int = 100
    ) async throws(QueueError) -> QueuePage {
        try QueueLimits.check(.limit, limit, in: 1...QueueLimits.batchMax, "messages")
        let (queue, start) = (
            try await OpenQueue(queue, client: self), start ?? RecordPosition(partition: 0, offset: 0)
        )
        var page = QueuePage(limit: limit)
        do throws(ClientError) {
            if state == .dead {
                try await QueueLetters(queue).fill(&page, from: start)
            } else {
                try await page.fill(with: state, of: queue, from: start)
            }
        } catch { throw .cluster(error) }
        return page
    }

    /// Gives dead letters back to their queue, and to no other: those with these message ids, or all. Each keeps its id, key and
    /// headers, and has all its attempts again. The call works for a few seconds; repeat it while it returns `hasMore`.
    @discardableResult
    public func redrive(_ queue: String, ids: [String]? = nil) async throws(QueueError) -> (count: Int, hasMore: Bool) {
        let progress = try await redrive(queue, ids: ids, until: nil)
        return (progress.count, progress.hasMore)
    }

    /// The same for the letters before the `until` of a page or of the previous call; nil for those that exist now. A message that
    /// dies again meanwhile is thus not redriven twice.
    @discardableResult
    public func redrive(_ queue: String, ids: [String]? = nil, until: DeadLetterBound?) async throws(QueueError)
        -> DeadLetterProgress
    {
        try await closeDeadLetters(of: queue, ids: ids, until: until, by: .redrive)
    }

    /// Drops dead letters from a queue's list, as `redrive` selects them. Their records stay in the dead-letter topic.
    @discardableResult
    public func discard(_ queue: String, ids: [String]? = nil) async throws(QueueError) -> (count: Int, hasMore: Bool) {
        let progress = try await discard(queue, ids: ids, until: nil)
        return (progress.count, progress.hasMore)
    }

    /// The same for the letters before the `until` of a page or of the previous call; nil for those that exist now.
    @discardableResult
    public func discard(_ queue: String, ids: [String]? = nil, until: DeadLetterBound?) async throws(QueueError)
        -> DeadLetterProgress
    {
        try await closeDeadLetters(of: queue, ids: ids, until: until, by: .discard)
    }

    /// Redrives or discards.
    package func closeDeadLetters(
        of queue: String, ids: [String]?, until: DeadLetterBound?, by action: DeadLetterAction
    ) async throws(QueueError) -> DeadLetterProgress {
        try QueueLimits.check(.ids, ids?.count ?? 0, in: 0...QueueLimits.batchMax, "ids")
        let positions = try ids?.map { id throws(QueueError) in
            if let position = RecordPosition(messageID: id) { return position }
            throw .invalid(.ids, "expected message ids such as 3@120, found \(String(id.prefix(64)).debugDescription)")
        }
        return try await QueueLetters.close(
            positions.map(Set.init), until: until, of: OpenQueue(queue, client: self), by: action)
    }

    // MARK: Working

    /// Takes up to `max` messages. It returns as soon as there is one, and returns none when `waitMs` has passed. Each message is
    /// delivered again unless it is settled within `ackWaitMs`, which defaults to the queue's setting.
    ///
    /// Cancelling the task ends the wait with `cancelled`, and messages that were on their way go back to the queue at once.
    public func receive(
        from queue: String, max: Int = 1, waitMs: UInt64 = 0, ackWaitMs: UInt64? = nil
    ) async throws(QueueError) -> [QueueMessage] {
        try await receive(from: queue, QueueDemand(max: max, waitMs: waitMs, ackWaitMs: ackWaitMs)).messages
    }

    /// The same for the first of several queues that has a message, so that earlier queues have priority. Returns nil when
    /// `waitMs` has passed.
    public func receive(
        fromFirstOf queues: [String], max: Int = 1, waitMs: UInt64 = 0, ackWaitMs: UInt64? = nil
    ) async throws(QueueError) -> (queue: String, messages: [QueueMessage])? {
        try await receive(fromFirstOf: queues, QueueDemand(max: max, waitMs: waitMs, ackWaitMs: ackWaitMs))
    }

    /// Settles messages as done, durably. Returns the stale receipts, whose messages have gone to another worker or are becoming dead
    /// letters. A receipt of a message that is already settled is not stale, so an ack can be repeated.
    @discardableResult
    public func ack(_ receipts: [QueueReceipt], in queue: String) async throws(QueueError) -> [QueueReceipt] {
        try await settle(receipts, in: queue) { _ in .ack }
    }

    /// Returns messages to the queue, for delivery after `delayMs` or else after the queue's backoff. A message on its last attempt
    /// becomes a dead letter with `reason`. Returns the stale receipts, which include those of settled messages.
    @discardableResult
    public func nack(
        _ receipts: [QueueReceipt], in queue: String, delayMs: UInt64? = nil, reason: String? = nil
    ) async throws(QueueError) -> [QueueReceipt] {
        if let delayMs { try QueueLimits.check(.delay, delayMs, in: QueueLimits.delayMs, "ms") }
        return try await settle(receipts, in: queue) { _ in .nack(delayMs: delayMs, reason: reason) }
    }

    /// Moves the deadline of messages to `ackWaitMs` from now, which defaults to the queue's setting. Returns the stale receipts:
    /// the worker no longer holds those messages.
    @discardableResult
    public func extend(
        _ receipts: [QueueReceipt], in queue: String, ackWaitMs: UInt64? = nil
    ) async throws(QueueError) -> [QueueReceipt] {
        if let ackWaitMs { try QueueLimits.check(.ackWait, ackWaitMs, in: QueueLimits.ackWaitMs, "ms") }
        return try await settle(receipts, in: queue) { .extend(ackWaitMs: ackWaitMs ?? $0.ackWaitMs) }
    }

    /// Sends messages to the dead-letter topic with `reason`, cut to 1,024 bytes. If that topic takes no records at present, the
    /// queue keeps copies in flight and retries. Returns the stale receipts, which include those of settled messages.
    @discardableResult
    public func reject(
        _ receipts: [QueueReceipt], in queue: String, reason: String
    ) async throws(QueueError) -> [QueueReceipt] {
        try await settle(receipts, in: queue) { _ in .reject(reason: reason) }
    }

    /// Returns messages that the worker has not begun. They are ready at once, and the delivery does not count as an attempt.
    /// Returns the stale receipts, which include those of messages that were released already.
    @discardableResult
    public func release(_ receipts: [QueueReceipt], in queue: String) async throws(QueueError) -> [QueueReceipt] {
        try await settle(receipts, in: queue) { _ in .release }
    }

    /// An extension, or for 0 a nack without a delay, which takes any receipt that an ack takes. Nil stands for the queue's ack wait.
    package func changeVisibility(
        _ receipts: [QueueReceipt], in queue: String, ms: UInt64?
    ) async throws(QueueError) -> [QueueReceipt] {
        if let ms { try QueueLimits.check(ackWaitMs: ms, ownsTopic: true) }
        return try await settle(receipts, in: queue) { .changeVisibility(ms: ms ?? $0.ackWaitMs) }
    }

    private func settle(
        _ receipts: [QueueReceipt], in queue: String, as verdict: @Sendable (QueueDefinition) -> QueueVerdict
    ) async throws(QueueError) -> [QueueReceipt] {
        try QueueLimits.check(.receipts, receipts.count, in: 0...QueueLimits.batchMax, "receipts")
        return try await router.queues.withEngine(of: queue, client: self) { engine throws(QueueError) in
            try await engine.settle(receipts, as: verdict)
        }
    }
}
