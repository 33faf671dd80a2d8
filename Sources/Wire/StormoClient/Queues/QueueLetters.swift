import QueueCore
import Wire
import WireTransport

/// What becomes of the dead letters that an operator selects.
package enum DeadLetterAction: Sendable {
    case redrive, discard
}

/// Lists, redrives and discards a queue's dead letters. They stay in their topic, and `ClosedLetters` says which are done with.
struct QueueLetters {
    /// An open letter of this queue, with its place in the dead-letter topic.
    private struct Letter {
        let offset: Offset
        let origin: DeadLetter
        let record: Record
        let appendedMs: UInt64
    }

    /// How long one call reads letters, and how long it excludes other calls if it dies, in milliseconds.
    private static let sliceMs: UInt64 = 3_000
    private static let leaseMs: UInt64 = 15_000

    private let queue: OpenQueue
    private let topic: TopicInfo?
    private let deadlineMs = SystemClock.monotonicMs + sliceMs
    private var closed = ClosedLetters()
    private var version: Ballot?
    /// The letters that this call has closed.
    private var count = 0

    private var client: StormoClient { queue.client }
    private var key: Key { QueueKey.letters(queue: queue.name, id: queue.definition.id).key }

    init(_ queue: OpenQueue) async throws(ClientError) {
        self.queue = queue
        let definition = queue.definition
        topic = definition.ownership.handsOverLetters ? nil : try await queue.client.topic(definition.deadLetterTopic)
        if let stored = try await client.get(key) {
            do { closed = try ClosedLetters(stored.value) } catch { throw QueueDirectory.unreadable(queue.name, error) }
            version = stored.version
        }
        try await closed.follow(topic, client: queue.client)
    }

    /// Stores what an unclean election of the dead-letter topic has changed, for listings and backups.
    static func followCuts(of queue: OpenQueue) async throws(QueueError) {
        var letters = try await inCluster { () throws(ClientError) in try await QueueLetters(queue) }
        try await letters.save(counting: 0)
    }

    /// Keeps the letters of a deleted queue from its successor, in whose topic their offsets may mean other records.
    static func closeEarlierLetters(of name: String, _ definition: QueueDefinition, client: StormoClient)
        async throws(ClientError)
    {
        guard TopicInfo.isName(definition.deadLetterTopic),
            let topic = try await client.topic(definition.deadLetterTopic)
        else { return }
        var closed = ClosedLetters()
        try await closed.follow(topic, client: client)
        for partition in topic.partitions {
            closed.close(0..<(partition.extent?.highWatermark ?? 0), in: partition.index)
        }
        try await client.put(QueueKey.letters(queue: name, id: definition.id).key, closed.encoded)
    }

    // MARK: Reading

    func fill(_ page: inout QueuePage, from start: RecordPosition) async throws(ClientError) {
        let logs = try await logs()
        page.until = DeadLetterBound(topic: topic?.id, ends: logs.map(\.1.upperBound))
        for (partition, log) in logs where partition >= start.partition {
            var rest = log.dropFirst(before: partition == start.partition ? start.offset : 0)
            while !rest.isEmpty {
                for letter in try await read(&rest, of: partition) {
                    guard !page.isFull else {
                        page.next = RecordPosition(partition: partition, offset: letter.offset)
                        return
                    }
                    let origin = letter.origin
                    page.add(
                        .init(
                            position: origin.position, record: letter.record, attempt: origin.attempts,
                            reason: origin.reason, deadMs: client.timeOfDayMs(ofClusterMs: letter.appendedMs)))
                }
                guard SystemClock.monotonicMs < deadlineMs else {
                    page.next = RecordPosition(partition: partition, offset: rest.lowerBound)
                    return
                }
            }
        }
    }

    func isOpen(_ letter: RecordPosition) -> Bool {
        closed.firstOpen(from: letter.offset, in: letter.partition) == letter.offset
    }

    /// The offsets that each partition has now.
    private func logs() async throws(ClientError) -> [(UInt32, Range<Offset>)] {
        guard let topic else { return [] }
        return Array(zip(topic.partitions.map(\.index), try await client.offsets(of: topic)))
    }

    /// Returns the open letters among the first of the offsets, and removes those offsets.
    private func read(_ offsets: inout Range<Offset>, of partition: UInt32) async throws(ClientError) -> [Letter] {
        offsets = offsets.dropFirst(before: closed.firstOpen(from: offsets.lowerBound, in: partition))
        guard let topic, !offsets.isEmpty else { return [] }
        var (end, bytes) = (offsets.lowerBound, 0)
        var found: [(entry: RecordBatch.Entry, appendedMs: UInt64)] = []
        for batch in try await client.batches(topic, partition: partition, from: offsets.lowerBound) {
            guard found.count < QueueLimits.batchMax, bytes < QueueLimits.batchBytesMax else { break }
            let entries = try StormoClient.coding(batch.entries)
            found += entries.filter { $0.offset >= offsets.lowerBound }.map { ($0, batch.appendedMs) }
            (end, bytes) = (batch.endOffset, bytes + Int(batch.rawCount))
        }
        end = min(found.dropFirst(QueueLimits.batchMax).first?.entry.offset ?? end, offsets.upperBound)
        guard end > offsets.lowerBound else {
            throw .refused(.notReady, "topic '\(topic.name)' does not serve its letters yet")
        }
        offsets = offsets.dropFirst(before: end)
        return found.compactMap { entry, appendedMs in
            let offset = entry.offset
            guard offset < end, closed.firstOpen(from: offset, in: partition) == offset,
                let origin = DeadLetter(entry.record),
                origin.group == queue.name, origin.topic == queue.definition.topic
            else { return nil }
            return Letter(
                offset: offset, origin: origin, record: DeadLetter.original(of: entry.record), appendedMs: appendedMs)
        }
    }

    // MARK: Closing

    /// Redrives or discards letters for a few seconds. A lease keeps two calls from refusing each other's commits.
    static func close(
        _ ids: Set<RecordPosition>?, until: DeadLetterBound?, of queue: OpenQueue, by action: DeadLetterAction
    ) async throws(QueueError) -> DeadLetterProgress {
        let (client, lease) = (queue.client, Key.system("queue-lease/\(Hex.fixed(queue.definition.id))"))
        let token = try await inCluster { () throws(ClientError) -> Ballot in
            let untilMs = SystemClock.monotonicMs + sliceMs
            while SystemClock.monotonicMs < untilMs {
                let answer = try await client.compareAndSet(lease, [], if: .absent, ttlMs: leaseMs)
                if answer.applied, let version = answer.version { return version }
                do { try await Task.sleep(for: .milliseconds(20)) } catch { break }
            }
            throw .overloaded("another request is redriving or discarding the dead letters of queue '\(queue.name)'")
        }
        let result: Result<DeadLetterProgress, QueueError>
        do throws(QueueError) {
            var letters = try await inCluster { () throws(ClientError) in try await QueueLetters(queue) }
            do throws(QueueError) { result = .success(try await letters.close(ids, until: until, by: action)) } catch {
                throw letters.count > 0 ? error.afterPartialEffect : error
            }
        } catch { result = .failure(error) }
        _ = try? await client.delete(lease, if: .version(token))
        return try result.get()
    }

    static func takenOver(_ queue: String) -> ClientError {
        .overloaded("another request has taken over the dead letters of queue '\(queue)'")
    }

    private mutating func close(
        _ ids: Set<RecordPosition>?, until: DeadLetterBound?, by action: DeadLetterAction
    ) async throws(QueueError) -> DeadLetterProgress {
        guard ids == nil || !closed.isFull else {
            throw .invalid(
                .ids, "too many single dead letters were selected: redrive or discard the remaining ones together")
        }
        let queue = queue
        let states = try await queue.topic.partitions.mapConcurrently { partition throws(QueueError) in
            try await inCluster { () throws(ClientError) in try await queue.partition(partition.index).state() }
        }
        let logs = try await inCluster { () throws(ClientError) in try await self.logs() }
        let until = until ?? DeadLetterBound(topic: topic?.id, ends: logs.map(\.1.upperBound))
        if action == .discard { try await queue.ledger.recordDiscard() }
        var isAnyLeft = false
        for (partition, log) in logs {
            var (rest, closedFrom) = (log.clamped(to: 0..<until.end(of: partition, in: topic?.id)), Offset(0))
            isAnyLeft = isAnyLeft || rest.count < log.count
            while !rest.isEmpty {
                // A repeated call must get further, so one that has closed nothing goes on.
                guard SystemClock.monotonicMs < deadlineMs || count == 0 else {
                    return DeadLetterProgress(count: count, hasMore: true, until: until)
                }
                var selected: [Letter] = []
                // The selected letters with other queues' records between them.
                var finished: [Range<Offset>] = []
                for letter in try await inCluster({ () throws(ClientError) in try await read(&rest, of: partition) }) {
                    let position = letter.origin.position
                    // After a seek the queue may be before the message, and will deliver it anyway.
                    let isPassed = position.offset < states.dropFirst(Int(position.partition)).first?.next ?? 0
                    if ids?.contains(position) ?? true, action == .discard || isPassed {
                        selected.append(letter)
                        continue
                    }
                    if selected.last.map({ $0.offset >= closedFrom }) == true {
                        finished.append(closedFrom..<letter.offset)
                    }
                    (closedFrom, isAnyLeft) = (letter.offset + 1, true)
                }
                if action == .redrive, !selected.isEmpty { try await redrive(selected, of: partition) }
                for offsets in finished + [closedFrom..<rest.lowerBound] { closed.close(offsets, in: partition) }
                guard !selected.isEmpty else { continue }
                try await save(counting: action == .discard ? selected.count : 0)
            }
        }
        // Letters that their topic no longer has are not open either.
        if !isAnyLeft { closed.count = max(closed.count, states.reduce(0) { $0 + $1.dead }) }
        try await save(counting: 0)
        return DeadLetterProgress(count: count, hasMore: false, until: until)
    }

    /// Each partition of the queue gets its messages in the commit that closes their letters.
    private mutating func redrive(_ letters: [Letter], of letterPartition: UInt32) async throws(QueueError) {
        let (queue, client) = (queue, client)
        var policy = queue.definition.policy
        policy.protectDelays(from: queue.topic.configuration)
        let expiryMs = policy.copyExpiryMs(dueMs: client.router.nowMs)
        for (index, letters) in Dictionary(grouping: letters, by: \.origin.position.partition) {
            try await inCluster { () throws(ClientError) in
                try await queue.partition(index).store(
                    letters.map {
                        (.copy(offset: $0.origin.position.offset, expiryMs: expiryMs), QueueCopy.encode($0.record))
                    })
            }
            let messages = letters.map {
                QueueRedrive(offset: $0.origin.position.offset, key: $0.record.key, copyExpiryMs: expiryMs)
            }
            for letter in letters { closed.close(letter.offset..<letter.offset + 1, in: letterPartition) }
            closed.count += UInt64(letters.count)
            let closure = LetterClosure(closed, replacing: version)
            try await client.router.queues.withEngine(of: queue.name, client: client) { engine throws(QueueError) in
                guard engine.id == queue.definition.id else { throw .unknownQueue(queue.name) }
                try await engine.redrive(messages, in: index, closing: closure)
            }
            count += letters.count
            try await readVersion()
        }
    }

    /// Finds the version that a commit has given `closed`. After any other change the selected letters may be closed already.
    private mutating func readVersion() async throws(QueueError) {
        let stored = try await inCluster { () throws(ClientError) in try await client.get(key) }
        guard stored?.value == closed.encoded else { throw .cluster(Self.takenOver(queue.name)) }
        version = stored?.version
    }

    private mutating func save(counting discarded: Int) async throws(QueueError) {
        closed.count += UInt64(discarded)
        let answer = try await inCluster { () throws(ClientError) in
            try await client.compareAndSet(key, closed.encoded, if: version.map { .version($0) } ?? .absent)
        }
        guard answer.applied else { throw .cluster(Self.takenOver(queue.name)) }
        (version, count) = (answer.version, count + discarded)
    }
}

extension Range<Offset> {
    fileprivate func dropFirst(before offset: Offset) -> Self {
        Swift.min(Swift.max(lowerBound, offset), upperBound)..<upperBound
    }
}
