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
    }

    /// How long one call reads letters, and how long it excludes other calls if it dies, in milliseconds.
    private static let sliceMs: UInt64 = 3_000
    private static let leaseMs: UInt64 = 15_000

    private let queue: OpenQueue
    private let topic: TopicInfo?
    private let deadlineMs = SystemClock.monotonicMs + sliceMs
    private var closed = ClosedLetters()
    private var version: Ballot?

    private var client: StormoClient { queue.client }
    private var key: Key { QueueKey.letters(queue: queue.name, id: queue.definition.id).key }

    init(_ queue: OpenQueue) async throws(ClientError) {
        self.queue = queue
        topic = try await queue.client.topic(queue.definition.deadLetterTopic)
        if let stored = try await client.get(key) {
            do { closed = try ClosedLetters(stored.value) } catch { throw QueueDirectory.unreadable(queue.name, error) }
            version = stored.version
        }
        closed.attach(to: topic?.id)
    }

    /// Keeps the letters of a deleted queue from its successor, in whose topic their offsets may mean other records.
    static func closeEarlierLetters(of name: String, _ definition: QueueDefinition, client: StormoClient)
        async throws(ClientError)
    {
        guard TopicInfo.isName(definition.deadLetterTopic),
            let topic = try await client.topic(definition.deadLetterTopic)
        else { return }
        var closed = ClosedLetters()
        closed.attach(to: topic.id)
        for partition in topic.partitions {
            closed.close(0..<(partition.extent?.highWatermark ?? 0), in: partition.index)
        }
        try await client.put(QueueKey.letters(queue: name, id: definition.id).key, closed.encoded)
    }

    // MARK: Reading

    func fill(_ page: inout QueuePage, from start: RecordPosition) async throws(ClientError) {
        for (partition, log) in try await logs() where partition >= start.partition {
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
                            reason: origin.reason))
                }
                guard SystemClock.monotonicMs < deadlineMs else {
                    page.next = RecordPosition(partition: partition, offset: rest.lowerBound)
                    return
                }
            }
        }
    }

    /// The offsets that each partition has now.
    private func logs() async throws(ClientError) -> [(UInt32, Range<Offset>)] {
        guard let topic else { return [] }
        let router = client.router
        return try await pipelined(topic.partitions.map(\.index), inFlightMax: QueueLimits.requestsAtOnceMax) {
            index throws(ClientError) in
            let ends = try await router.find(topic.name, partition: index, .earliest, incarnation: topic.id)
            return (index, ends.firstOffset..<max(ends.firstOffset, ends.highWatermark))
        }
    }

    /// Returns the open letters among the first of the offsets, and removes those offsets.
    private func read(_ offsets: inout Range<Offset>, of partition: UInt32) async throws(ClientError) -> [Letter] {
        offsets = offsets.dropFirst(before: closed.firstOpen(from: offsets.lowerBound, in: partition))
        guard let topic, !offsets.isEmpty else { return [] }
        let found = try await client.fetch(
            topic.name, partition: partition, offset: offsets.lowerBound, incarnation: topic.id)
        let end = min(
            found.records.dropFirst(QueueLimits.batchMax).first?.position.offset ?? found.nextOffset, offsets.upperBound
        )
        guard end > offsets.lowerBound else {
            throw .refused(.notReady, "topic '\(topic.name)' does not serve its letters yet")
        }
        offsets = offsets.dropFirst(before: end)
        return found.records.compactMap { entry in
            let offset = entry.position.offset
            guard offset < end, closed.firstOpen(from: offset, in: partition) == offset,
                let origin = DeadLetter(entry.record),
                origin.group == queue.name, origin.topic == queue.definition.topic
            else { return nil }
            return Letter(offset: offset, origin: origin, record: DeadLetter.original(of: entry.record))
        }
    }

    // MARK: Closing

    /// Redrives or discards letters for a few seconds. A lease keeps two calls from redriving one letter twice.
    static func close(
        _ ids: Set<RecordPosition>?, of queue: OpenQueue, by action: DeadLetterAction
    ) async throws(QueueError) -> (count: Int, hasMore: Bool) {
        let (client, lease) = (queue.client, Key.system("queue-lease/\(Hex.fixed(queue.definition.id))"))
        let token = try await inCluster { () throws(ClientError) -> Ballot in
            if action == .redrive { try await client.requireManagedQueues() }
            let untilMs = SystemClock.monotonicMs + sliceMs
            while SystemClock.monotonicMs < untilMs {
                let answer = try await client.compareAndSet(lease, [], if: .absent, ttlMs: leaseMs)
                if answer.applied, let version = answer.version { return version }
                do { try await Task.sleep(for: .milliseconds(20)) } catch { break }
            }
            throw .overloaded("another request is redriving or discarding the dead letters of queue '\(queue.name)'")
        }
        let result: Result<(count: Int, hasMore: Bool), QueueError>
        do throws(QueueError) {
            var letters = try await inCluster { () throws(ClientError) in try await QueueLetters(queue) }
            result = .success(try await letters.close(ids, by: action))
        } catch { result = .failure(error) }
        _ = try? await client.delete(lease, if: .version(token))
        return try result.get()
    }

    private mutating func close(_ ids: Set<RecordPosition>?, by action: DeadLetterAction) async throws(QueueError) -> (
        count: Int, hasMore: Bool
    ) {
        guard ids == nil || !closed.isFull else {
            throw .invalid(
                .ids, "too many single dead letters were selected: redrive or discard the remaining ones together")
        }
        let queue = queue
        let states = try await queue.topic.partitions.mapConcurrently { partition throws(QueueError) in
            try await inCluster { () throws(ClientError) in try await queue.partition(partition.index).state() }
        }
        var (count, isAnyLeft) = (0, false)
        for (partition, log) in try await inCluster({ () throws(ClientError) in try await logs() }) {
            var (rest, closedFrom) = (log, Offset(0))
            while !rest.isEmpty {
                // A repeated call must get further, so one that has closed nothing goes on.
                guard SystemClock.monotonicMs < deadlineMs || count == 0 else { return (count, true) }
                var selected: [Letter] = []
                for letter in try await inCluster({ () throws(ClientError) in try await read(&rest, of: partition) }) {
                    let position = letter.origin.position
                    // After a seek the queue may be before the message, and will deliver it anyway.
                    let isPassed = position.offset < states.dropFirst(Int(position.partition)).first?.next ?? 0
                    if ids?.contains(position) ?? true, action == .discard || isPassed {
                        selected.append(letter)
                        continue
                    }
                    if selected.last.map({ $0.offset >= closedFrom }) == true {
                        closed.close(closedFrom..<letter.offset, in: partition)
                    }
                    (closedFrom, isAnyLeft) = (letter.offset + 1, true)
                }
                closed.close(closedFrom..<rest.lowerBound, in: partition)
                guard !selected.isEmpty else { continue }
                if action == .redrive { try await redrive(selected) }
                count += selected.count
                closed.count += UInt64(selected.count)
                try await save()
            }
        }
        // Letters that their topic no longer has are not open either.
        if !isAnyLeft { closed.count = max(closed.count, states.reduce(0) { $0 + $1.dead }) }
        try await save()
        return (count, false)
    }

    /// The messages return before their letters are closed, so a failure in between can repeat a message but cannot lose it.
    private func redrive(_ letters: [Letter]) async throws(QueueError) {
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
            try await client.router.queues.withEngine(of: queue.name, client: client) { engine throws(QueueError) in
                guard engine.id == queue.definition.id else { throw .unknownQueue(queue.name) }
                try await engine.redrive(messages, in: index)
            }
        }
    }

    private mutating func save() async throws(QueueError) {
        let answer = try await inCluster { () throws(ClientError) in
            try await client.compareAndSet(key, closed.encoded, if: version.map { .version($0) } ?? .absent)
        }
        guard answer.applied else {
            throw .cluster(.outcomeUnknown("another request has taken over the dead letters of queue '\(queue.name)'"))
        }
        version = answer.version
    }
}

extension Range<Offset> {
    fileprivate func dropFirst(before offset: Offset) -> Self {
        Swift.min(Swift.max(lowerBound, offset), upperBound)..<upperBound
    }
}
