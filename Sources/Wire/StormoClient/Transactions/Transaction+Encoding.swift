package import Wire

extension Transaction.Check {
    package var key: Key { encoded.key }

    var encoded: Transact.Check {
        switch self {
        case .absent(let key): .init(key: key, kind: .absent)
        case .version(let key, let version): .init(key: key, kind: .version, version: version)
        case .value(let key, let bytes): .init(key: key, kind: .bytes, value: bytes)
        case .json(let key, let text): .init(key: key, kind: .json, value: text)
        case .lock(let name, let token): .init(key: StormoClient.lockKey(name), kind: .lock, version: token)
        }
    }
}

extension Transaction.Write {
    package var key: Key { encoded.key }

    var encoded: Transact.Write {
        switch self {
        case .put(let key, let value, let ttlMs): .init(key: key, kind: .put, value: value, ttlMs: ttlMs)
        case .replace(let key, let value, let ttlMs): .init(key: key, kind: .replace, value: value, ttlMs: ttlMs)
        case .delete(let key): .init(key: key, kind: .delete)
        case .increment(let key, let amount, let min, let ttlMs):
            .init(
                key: key, kind: .increment, ttlMs: ttlMs, amount: UInt64(bitPattern: amount),
                minimum: min.map(UInt64.init(bitPattern:)))
        }
    }
}

extension Transaction {
    /// Whether it changes anything if it commits.
    package var hasEffects: Bool { !writes.isEmpty || !records.isEmpty || !acks.isEmpty || !cancels.isEmpty }

    /// Tells a retry from another transaction with the same idempotency key. It leaves out what differs between retries: the records'
    /// timestamps and trace headers. Nodes store it, so its definition must never change.
    var digest: UInt64 {
        var writer = ByteWriter()
        writer.list(checks.map(\.encoded)) { writer, check in
            writer.key(check.key)
            writer.integer(check.kind.rawValue)
            writer.ballot(check.version)
            writer.blob(check.value)
        }
        writer.list(reads) { $0.key($1) }
        writer.list(writes.map(\.encoded)) { writer, write in
            writer.key(write.key)
            writer.integer(write.kind.rawValue)
            writer.blob(write.value)
            for number in [write.ttlMs, write.amount, write.minimum] { writer.optional(number) { $0.integer($1) } }
        }
        writer.list(records) { writer, publish in
            writer.text(publish.topic)
            writer.optional(publish.partition) { $0.integer($1) }
            writer.optional(publish.versionOf) { $0.key($1) }
            writer.optional(publish.record.key) { $0.blob($1) }
            writer.blob(publish.record.value)
            writer.list(publish.record.headers.filter { $0.name != Tracing.header }) {
                $0.text($1.name)
                $0.blob($1.value)
            }
        }
        // A receipt's checksum covers its queue.
        writer.list(acks) { $0.text($1.receipt.description) }
        for (index, publish) in records.enumerated() {
            switch publish.due {
            case nil: continue
            case .after(let ms): writer.text("\(index) after \(ms)")
            case .at(let ms): writer.text("\(index) at \(ms)")
            }
            writer.text(publish.id ?? "")
        }
        for cancel in cancels {
            writer.text("cancel")
            writer.text(cancel.topic)
            writer.text(cancel.id)
        }
        return XXH64.hash(writer.bytes)
    }

    /// Routes the records. `spread` chooses the one partition of each topic for records without a key.
    func batches(
        in topics: [String: TopicDirectory.Routing], spread: UInt64, trace: TraceContext?
    ) throws(TransactionError) -> [Transact.Batch] {
        var batches = TransactionBatches()
        let written = writes.map(\.key)
        for (index, publish) in records.enumerated() {
            var entry: String { "records[\(index)]" }
            guard let topic = topics[publish.topic] else { throw .unknownTopic(entry: entry, topic: publish.topic) }
            let hash = publish.record.key.map { XXH64.hash($0) } ?? spread
            let number = publish.partition ?? UInt32(hash % UInt64(topic.partitions))
            guard number < topic.partitions else {
                throw .invalid(entry: entry, "expected a partition from 0 to \(topic.partitions - 1), found \(number)")
            }
            guard publish.due == nil else { continue }
            batches.add(
                publish.record.traced(trace),
                to: PartitionID(topic: topic.id, index: number),
                versionOfWrite: publish.versionOf.flatMap(written.firstIndex).map { UInt16($0) })
            guard batches.count <= WireLimits.transactionPartitionsMax else {
                throw .tooLarge(entry: entry, "a transaction publishes to at most \(batches.count - 1) partitions")
            }
        }
        do throws(WireError) { return try batches.packed() } catch { throw .invalid(entry: "records", "\(error)") }
    }
}
