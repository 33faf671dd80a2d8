package import ApplicationKit
package import Logging
package import StormoClient
import Synchronization
package import Wire

/// A cluster in memory: registers, locks and topics as one process sees them, with faults on demand.
package final class MemoryCluster: ApplicationCluster {
    private struct State {
        var cells: [Key: Cell] = [:]
        var nextVersion: UInt64 = 1
        var topics: [String: [Record]] = [:]
        var followers: [String: [AsyncStream<PositionedRecord>.Continuation]] = [:]
        var fault: (@Sendable (Operation) -> Fault?)?
        var writes = 0
        var renewalDelaysMs: [String: Int] = [:]
        var heldPrefix: String?
        var isHolding = false

        mutating func write(_ content: Cell.Content, at key: Key) -> Ballot {
            let version = Ballot(time: HybridTime(nextVersion), node: NodeID(1))
            nextVersion += 1
            writes += 1
            cells[key] = Cell(version: version, base: nil, content: content, expiryMs: nil)
            return version
        }

        mutating func append(_ record: Record, to topic: String) -> RecordPosition {
            let position = RecordPosition(partition: 0, offset: Offset(topics[topic]?.count ?? 0))
            topics[topic, default: []].append(record)
            for follower in followers[topic] ?? [] {
                follower.yield(PositionedRecord(position: position, record: record))
            }
            return position
        }

        func passes(_ check: Transaction.Check) -> Bool {
            switch check {
            case .absent(let key): VersionedValue(cells[key]) == nil
            case .version(let key, let version): VersionedValue(cells[key])?.version == version
            case .value, .json, .lock: preconditionFailure("a cluster in memory checks only versions")
            }
        }
    }

    /// What is asked of the cluster, for faults to choose by.
    package enum Operation: Sendable, Hashable {
        case get(String)
        case write(String)
        case scan(String)
        case publish(String)
    }

    /// How an operation goes wrong.
    package enum Fault: Sendable {
        /// Not done.
        case fails(ClientError)
        /// Done, and the answer lost.
        case losesAnswer
    }

    private let state = Mutex(State())

    package init() {}

    /// Sets or clears what goes wrong.
    package func setFault(_ fault: (@Sendable (Operation) -> Fault?)?) {
        state.withLock { $0.fault = fault }
    }

    /// Lets the holder of a lock wait for the answer to a renewal.
    package func delayRenewals(of lock: String, ms: Int) { state.withLock { $0.renewalDelaysMs[lock] = ms } }

    /// Lets the next write of a key with this prefix wait until ``letGo()``.
    package func holdNextWrite(of prefix: String) { state.withLock { $0.heldPrefix = prefix } }

    /// Whether a write waits.
    package var isHolding: Bool { state.withLock { $0.isHolding } }

    /// Lets the write that waits go on.
    package func letGo() { state.withLock { $0.isHolding = false } }

    private func waitWhileHeld(_ key: Key) async {
        let isHeld = state.withLock { state in
            guard let prefix = state.heldPrefix, key.description.hasPrefix(prefix) else { return false }
            (state.heldPrefix, state.isHolding) = (nil, true)
            return true
        }
        while isHeld, isHolding { try? await Task.sleep(for: .milliseconds(1)) }
    }

    /// All records of a topic.
    package func records(_ topic: String) -> [Record] { state.withLock { $0.topics[topic] ?? [] } }

    /// Keys that hold a value now, in order.
    package func keys(prefix: String) -> [String] {
        state.withLock { state in
            state.cells.filter { if case .value = $0.value.content { true } else { false } }
                .map(\.key.description).filter { $0.hasPrefix(prefix) }.sorted()
        }
    }

    private func fault(_ operation: Operation) throws(ClientError) -> Bool {
        switch state.withLock({ $0.fault })?(operation) {
        case .fails(let error): throw error
        case .losesAnswer: return true
        case nil: return false
        }
    }

    package func get(_ key: Key, consistency: Consistency) async throws(ClientError) -> VersionedValue? {
        _ = try fault(.get(key.description))
        return state.withLock { VersionedValue($0.cells[key]) }
    }

    @discardableResult
    package func put(
        _ key: Key, _ value: [UInt8], ttlMs: UInt64?, consistency: Consistency
    ) async throws(ClientError) -> WriteAnswer {
        try await change(key, .value(value), if: .none)
    }

    package func compareAndSet(
        _ key: Key, _ value: [UInt8], if condition: Condition, ttlMs: UInt64?
    ) async throws(ClientError) -> WriteAnswer {
        try await change(key, .value(value), if: condition)
    }

    package func delete(_ key: Key, if condition: Condition) async throws(ClientError) -> WriteAnswer {
        try await change(key, .tombstone, if: condition)
    }

    private func change(
        _ key: Key, _ content: Cell.Content, if condition: Condition
    ) async throws(ClientError) -> WriteAnswer {
        let losesAnswer = try fault(.write(key.description))
        await Task.yield()
        await waitWhileHeld(key)
        let answer = state.withLock { state -> WriteAnswer in
            let current = VersionedValue(state.cells[key])
            let holds =
                switch condition {
                case .none: true
                case .absent: current == nil
                case .version(let version): current?.version == version
                }
            guard holds else {
                return WriteAnswer(applied: false, version: nil, expiryMs: nil, current: state.cells[key])
            }
            let version = state.write(content, at: key)
            return WriteAnswer(applied: true, version: version, expiryMs: nil, current: nil)
        }
        if losesAnswer { throw .outcomeUnknown("the answer was lost") }
        return answer
    }

    package func scan(
        prefix: [UInt8], after: [UInt8], limit: Int, keysOnly: Bool, isDescending: Bool
    ) async throws(ClientError) -> ScanAnswer {
        _ = try fault(.scan(String(decoding: prefix, as: UTF8.self)))
        return state.withLock { state in
            let last = Key(after)
            let items = state.cells
                .filter { key, cell in
                    if case .tombstone = cell.content { return false }
                    return key.bytes.starts(with: prefix) && (after.isEmpty || (isDescending ? key < last : last < key))
                }
                .map { ScanItem(key: $0.key, cell: $0.value) }
                .sorted { isDescending ? $1.key < $0.key : $0.key < $1.key }
            let page = Array(items.prefix(limit))
            return ScanAnswer(items: page, resumeAfter: page.count < items.count ? page.last?.key.bytes : nil)
        }
    }

    package func publishEach(_ topic: String, _ records: [Record]) async -> PublishOutcome {
        let losesAnswer: Bool
        do throws(ClientError) { losesAnswer = try fault(.publish(topic)) } catch {
            return PublishOutcome(count: records.count, error: error)
        }
        let positions = state.withLock { state in records.map { state.append($0, to: topic) } }
        if losesAnswer {
            return PublishOutcome(count: records.count, error: .outcomeUnknown("the answer was lost"))
        }
        return PublishOutcome(places: positions)
    }

    /// Supports what `DocumentStore` uses. A fault of any write or record is a fault of the whole transaction.
    package func transact(_ transaction: Transaction, idempotencyKey: String?) async throws(ClientError)
        -> TransactionResult
    {
        precondition(idempotencyKey == nil && transaction.acks.isEmpty, "a cluster in memory has neither")
        let writes = transaction.writes.map { write -> (key: Key, content: Cell.Content) in
            switch write {
            case .put(let key, let value, _): (key, .value(value))
            case .delete(let key): (key, .tombstone)
            case .increment, .replace: preconditionFailure("a cluster in memory has no counters, and keeps no expiry")
            }
        }
        precondition(Set(writes.map(\.key)).count == writes.count && writes.count <= 128, "a node would refuse this")
        let operations =
            writes.map { Operation.write($0.key.description) } + transaction.records.map { .publish($0.topic) }
        var losesAnswer = false
        for operation in operations where try fault(operation) { losesAnswer = true }
        await Task.yield()
        for write in writes { await waitWhileHeld(write.key) }
        let answer = state.withLock { state in
            var answer = Transacted(reads: transaction.reads.map { .init(cell: state.cells[$0]) })
            for (index, check) in transaction.checks.enumerated() where !state.passes(check) {
                answer.failures.append(.init(reason: .comparisonFailed, index: UInt16(index)))
            }
            guard answer.failures.isEmpty else { return answer }
            answer.writes = writes.map {
                .init(version: state.write($0.content, at: $0.key), expiryMs: nil, number: nil)
            }
            for var entry in transaction.records {
                if let version = entry.versionOf.flatMap({ state.cells[$0]?.version }) {
                    entry.record.headers.append(.init(name: "version", value: Array(version.description.utf8)))
                }
                _ = state.append(entry.record, to: entry.topic)
            }
            return answer
        }
        if losesAnswer { throw .outcomeUnknown("the answer was lost") }
        return TransactionResult(answer)
    }

    package func acquire(_ name: String, owner: String, ttlMs: UInt64) async throws(ClientError) -> WriteAnswer {
        try await change(StormoClient.lockKey(name), .value(Array(owner.utf8)), if: .absent)
    }

    package func renew(_ name: String, token: Ballot, ttlMs: UInt64) async throws(ClientError) -> WriteAnswer {
        let key = StormoClient.lockKey(name)
        _ = try fault(.write(key.description))
        let delayMs = state.withLock { $0.renewalDelaysMs[name] ?? 0 }
        if delayMs > 0 { try? await Task.sleep(for: .milliseconds(delayMs)) }
        return state.withLock { state in
            let isHeld = VersionedValue(state.cells[key])?.version == token
            return WriteAnswer(applied: isHeld, version: isHeld ? token : nil, expiryMs: nil, current: state.cells[key])
        }
    }

    package func traced<Result, Failure: Error>(
        _ name: String, in context: TraceContext?, detail: String, _ work: () async throws(Failure) -> Result
    ) async throws(Failure) -> Result { try await work() }

    package func release(_ name: String, token: Ballot) async throws(ClientError) -> WriteAnswer {
        try await change(StormoClient.lockKey(name), .tombstone, if: .version(token))
    }

    /// Takes a lock from whoever holds it, as its expiry would.
    package func expireLock(_ name: String) {
        state.withLock { $0.cells[StormoClient.lockKey(name)] = nil }
    }

    package func group(_ name: String) async throws(ClientError) -> GroupState? { nil }

    package func ensureTopic(_ name: String, _ configuration: TopicConfiguration) async throws(ClientError) {}

    package func mark(of topic: String, atMs: UInt64?) async throws(ClientError) -> TopicMark {
        let all = records(topic)
        let first = atMs.flatMap { atMs in all.firstIndex { $0.timestampMs >= atMs } }
        return TopicMark(incarnation: "1", offsets: [Offset(first ?? all.count)])
    }

    package func read(_ topic: String, in ranges: [Range<Offset>], _ handle: (Record) -> Void) async throws(ClientError)
    {
        _ = try fault(.scan(topic))
        let all = records(topic)
        for offset in ranges.joined() { handle(all[Int(offset)]) }
    }

    package func follow(
        _ topic: String, from mark: TopicMark?, logger: Logger,
        _ handle: @escaping @Sendable ([PositionedRecord]) async throws -> Void
    ) async throws {
        let (records, writer) = AsyncStream<PositionedRecord>.makeStream()
        state.withLock { state in
            for (offset, record) in (state.topics[topic] ?? []).enumerated()
            where Offset(offset) >= mark?.offsets.first ?? .max {
                writer.yield(
                    PositionedRecord(position: RecordPosition(partition: 0, offset: Offset(offset)), record: record))
            }
            state.followers[topic, default: []].append(writer)
        }
        for await record in records { try await handle([record]) }
    }
}
