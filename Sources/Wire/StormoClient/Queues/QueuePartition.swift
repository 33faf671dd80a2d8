import QueueCore
import Wire

/// Reads and writes what the cluster stores of one partition of a queue.
struct QueuePartition: Sendable {
    /// Attachments that are read or written at once. Each may have 1 MiB.
    private static let attachmentsAtOnceMax = 32
    /// How long a reason is stored beyond its expiry, in milliseconds, for clients whose clocks are behind.
    private static let expiryMarginMs: UInt64 = 60_000

    let client: StormoClient
    let name: String
    let definition: QueueDefinition
    let index: UInt32

    var key: Key { QueueKey.state(queue: name, id: definition.id, partition: index).key }

    func state() async throws(ClientError) -> QueueState {
        guard let found = try await client.get(key) else { return definition.initialState(of: index) }
        do { return try QueueState(found.value) } catch { throw QueueDirectory.unreadable(name, error) }
    }

    /// Makes listings show for a day that the queue has lost messages. If the write fails, only their count shows it.
    func reportLoss() async {
        _ = try? await client.put(
            QueueKey.loss(queue: name, id: definition.id).key, [], ttlMs: QueueLimits.lossReportMs)
    }

    /// Sends the transaction of a round that redrives.
    func commit(_ redrive: RedriveCommit) async throws(ClientError) -> QueueRegister.Outcome {
        let letters = QueueKey.letters(queue: name, id: definition.id).key
        let response = try await client.sendOnce(redrive.transaction(stateKey: key, lettersKey: letters))
        guard let outcome = RedriveCommit.outcome(of: response) else { throw QueueLetters.takenOver(name) }
        return outcome
    }

    /// When retention has removed the offset, it returns only the ends of the log.
    func fetch(from offset: Offset, bytesMax: Int) async throws(ClientError)
        -> QueueResponse.Fetched
    {
        do throws(ClientError) {
            let found = try await client.fetch(
                definition.topic, partition: index, offset: offset, bytesMax: bytesMax,
                incarnation: definition.topicID)
            return .init(
                items: found.records.map { .init(offset: $0.position.offset, record: $0.record) },
                offsets: offset..<max(offset, found.nextOffset),
                log: found.firstOffset..<max(found.firstOffset, found.highWatermark))
        } catch {
            guard case .refused(.offsetOutOfRange, _) = error, offset != .max else { throw error }
            return try await fetch(from: .max, bytesMax: bytesMax)
        }
    }

    /// Reads a record from its copy or from the log; nil when retention or compaction has removed it.
    func record(at offset: Offset, copyExpiryMs: UInt64, cache: inout QueueRecords) async throws(ClientError) -> Record?
    {
        if copyExpiryMs != 0, let copy = try await client.get(key(of: .copy(offset: offset, expiryMs: copyExpiryMs))) {
            do { return try QueueCopy.decode(copy.value) } catch { throw QueueDirectory.unreadable(name, error) }
        }
        if cache.records(from: offset) == nil, offset >= cache.firstOffset {
            cache.insert(
                try await fetch(from: offset, bytesMax: QueueTuning.fetchBytesMax), bytesMax: QueueLimits.batchBytesMax)
        }
        if let cached = cache.records(from: offset) {
            return cached.items.first.flatMap { $0.offset == offset ? $0.record : nil }
        }
        guard offset < cache.firstOffset else {
            throw .refused(.notReady, "partition \(index) does not serve offset \(offset) yet")
        }
        return nil
    }

    // MARK: Attachments

    private func key(of attachment: QueueAttachment) -> Key {
        QueueAttachment.Address(queue: name, id: definition.id, partition: index, attachment: attachment).key
    }

    /// The age of a message that the log no longer has, by its record's timestamp; nil if it has no copy.
    func ageMs(ofCopyAt offset: Offset) async throws(ClientError) -> UInt64? {
        // The name's last character is the expiry.
        let prefix = Array(key(of: .copy(offset: offset, expiryMs: 0)).bytes.dropLast())
        for item in try await client.scanFirst(8, prefix: prefix) {
            guard case .copy = QueueAttachment.Address(item.key)?.attachment, let stored = VersionedValue(item.cell),
                let record = try? QueueCopy.decode(stored.value)
            else { continue }
            let nowMs = client.timeOfDayMs
            return nowMs - min(nowMs, record.timestampMs)
        }
        return nil
    }

    /// The reason of the nack that delayed each message, if it was kept. A page's reasons fit into one `load`.
    func reasons(of messages: [QueueSighting]) async throws(ClientError) -> [String?] {
        let names = messages.map { QueueAttachment.reason(offset: $0.offset, dueMs: $0.dueMs) }
        let loaded = try await load(names)
        return loaded.map { item in item.1.map { String(decoding: $0, as: UTF8.self) } }
    }

    /// Reads the first attachments, and no further ones after the bytes of one batch of messages.
    func load(_ attachments: [QueueAttachment]) async throws(ClientError) -> [(QueueAttachment, [UInt8]?)] {
        var loaded: [(QueueAttachment, [UInt8]?)] = []
        while loaded.count < attachments.count,
            loaded.reduce(0, { $0 + ($1.1?.count ?? 0) }) < QueueLimits.batchBytesMax
        {
            let next = Array(attachments[loaded.count...].prefix(Self.attachmentsAtOnceMax))
            loaded += try await pipelined(next, inFlightMax: next.count) { attachment throws(ClientError) in
                let found = try await client.get(key(of: attachment))
                return (attachment, found?.value)
            }
        }
        return loaded
    }

    func store(_ attachments: [(QueueAttachment, [UInt8])]) async throws(ClientError) {
        let nowMs = client.router.nowMs
        _ = try await pipelined(attachments, inFlightMax: Self.attachmentsAtOnceMax) { item throws(ClientError) in
            let ttlMs = item.0.expiryMs.map { $0 - min($0, nowMs) + Self.expiryMarginMs }
            return try await client.put(key(of: item.0), item.1, ttlMs: ttlMs)
        }
    }

    /// An attachment that is left goes with its queue.
    func delete(_ attachments: [QueueAttachment]) async {
        for attachment in attachments { _ = try? await client.delete(key(of: attachment)) }
    }
}
