import QueueCore
import Wire
import WireTransport

extension Transaction {
    /// Throws for the first entry that no cluster would accept. A node checks again, but cannot name the entry.
    func validate() throws(TransactionError) {
        try Self.limit("checks", checks.count, to: WireLimits.transactionKeysMax)
        try Self.limit("reads", reads.count, to: WireLimits.transactionKeysMax)
        try Self.limit("writes", writes.count, to: WireLimits.transactionKeysMax)
        try Self.limit("records", records.count, to: WireLimits.transactionRecordsMax)
        try Self.limit("acks", acks.count, to: WireLimits.transactionRecordsMax)
        var tally = Tally()
        tally.mayUseDeduplicationKeys = mayUseDeduplicationKeys
        for (index, check) in checks.enumerated() { try tally.add(check.encoded, at: ("checks", index)) }
        for (index, key) in reads.enumerated() { try tally.add(key, at: ("reads", index)) }
        for (index, write) in writes.enumerated() { try tally.add(write.encoded, at: ("writes", index)) }
        for (index, record) in records.enumerated() { try tally.add(record, at: ("records", index)) }
        for (index, ack) in acks.enumerated() { try tally.add(ack, at: ("acks", index)) }
        for (index, cancel) in cancels.enumerated() { try tally.add(cancel, at: ("cancels", index)) }
    }

    private static func limit(_ list: String, _ count: Int, to max: Int) throws(TransactionError) {
        guard count > max else { return }
        throw .tooLarge(entry: "\(list)[\(max)]", "a transaction has at most \(max) \(list), found \(count)")
    }

    /// What the entries so far use.
    private struct Tally {
        typealias Place = (list: String, index: Int)

        var mayUseDeduplicationKeys = false
        private var keys: Set<Key> = []
        private var written: [Key: Int] = [:]
        private var acknowledged: [Ack: Int] = [:]
        private var timerKeys = 0
        private var comparedBytes = 0
        private var effectBytes = 0

        mutating func add(_ key: Key, at place: Place, isLock: Bool = false) throws(TransactionError) {
            do throws(WireError) { _ = try key.validated() } catch { throw invalid(place, "\(error)") }
            guard isLock || !key.isSystem || (mayUseDeduplicationKeys && SystemKeys(key) == .deduplication) else {
                throw invalid(place, "keys that begin with the byte 0 belong to the system")
            }
            try count(key, at: place)
        }

        mutating func add(_ check: Transact.Check, at place: Place) throws(TransactionError) {
            try add(check.key, at: place, isLock: check.kind == .lock)
            comparedBytes += check.value.count
            try limit(check.value.count, WireLimits.valueBytesMax, "bytes in one value", at: place)
            try limit(comparedBytes, WireLimits.transactionReadBytesMax, "bytes of compared values", at: place)
        }

        mutating func add(_ write: Transact.Write, at place: Place) throws(TransactionError) {
            try add(write.key, at: place)
            if let first = written.updateValue(place.index, forKey: write.key) {
                throw invalid(place, "writes[\(first)] has the same key, and a transaction writes each key once")
            }
            let ttls = WireLimits.ttlMsRange
            if let ttlMs = write.ttlMs, !ttls.contains(ttlMs) {
                throw invalid(place, "expected a ttl of \(ttls.lowerBound) to \(ttls.upperBound) ms, found \(ttlMs)")
            }
            try addEffect(bytes: write.key.bytes.count + write.value.count, at: place)
        }

        mutating func add(_ publish: Publish, at place: Place) throws(TransactionError) {
            guard (1...WireLimits.nameBytesMax).contains(publish.topic.utf8.count) else {
                throw invalid(place, "a topic has a name of 1 to \(WireLimits.nameBytesMax) bytes")
            }
            try addDelay(of: publish, at: place)
            var record = publish.record
            try addEffect(bytes: record.encodedCount, at: place)
            if let key = publish.versionOf {
                guard written[key] != nil else {
                    throw invalid(place, "it asks for the version of a key that the transaction does not write")
                }
                guard !record.headers.contains(where: { $0.name == "version" }) else {
                    throw invalid(place, "it asks for a key's version, but has a header 'version' already")
                }
                record.headers.append(Record.Header(name: "version", value: []))
            }
            do throws(ClientError) { try Publisher.check(record) } catch {
                guard case .refused(_, let detail) = error else { throw .cluster(error) }
                throw invalid(place, detail)
            }
        }

        mutating func add(_ ack: Ack, at place: Place) throws(TransactionError) {
            if let first = acknowledged.updateValue(place.index, forKey: ack) {
                throw invalid(place, "acks[\(first)] has the same receipt")
            }
            // This stands in for the partition's register, whose name needs the queue's id.
            try count(.system("queue/\(ack.queue)/\(ack.receipt.partition)"), at: place)
        }

        mutating func add(_ cancel: Cancel, at place: Place) throws(TransactionError) {
            guard TopicInfo.isName(cancel.topic) else { throw invalid(place, "its topic's name is invalid") }
            if let fault = DelayedRecord.fault(ofID: cancel.id) { throw invalid(place, fault) }
            guard written.updateValue(place.index, forKey: cancel.timerID.pointer) == nil else {
                throw invalid(place, "another entry stores or cancels a record with the same id")
            }
            timerKeys += 3
            try limit(
                keys.count + timerKeys, WireLimits.transactionKeysMax, "keys (a cancellation counts as three)",
                at: place)
        }

        private mutating func count(_ key: Key, at place: Place) throws(TransactionError) {
            keys.insert(key)
            try limit(
                keys.count + timerKeys, WireLimits.transactionKeysMax, "keys, locks and queue partitions", at: place)
        }

        private mutating func addDelay(of publish: Publish, at place: Place) throws(TransactionError) {
            guard let due = publish.due else {
                if publish.id != nil { throw invalid(place, "only a delayed record has an id") }
                return
            }
            if let fault = DelayedRecord(publish.record, due: due, id: publish.id).fault(nowMs: SystemClock.wallMs) {
                throw invalid(place, fault.detail)
            }
            guard publish.versionOf == nil else {
                throw invalid(place, "a delayed record cannot carry a key's version")
            }
            if let id = publish.timerID, let first = written.updateValue(place.index, forKey: id.pointer) {
                throw invalid(place, "records[\(first)] has the same id")
            }
            timerKeys += publish.timerKeyCount
            try limit(
                keys.count + timerKeys, WireLimits.transactionKeysMax,
                "keys (a delayed record counts as one, or as three with an id)", at: place)
        }

        private mutating func addEffect(bytes: Int, at place: Place) throws(TransactionError) {
            effectBytes += bytes
            try limit(effectBytes, WireLimits.valueBytesMax, "bytes of writes and records", at: place)
        }

        private func limit(_ found: Int, _ max: Int, _ unit: StaticString, at place: Place) throws(TransactionError) {
            guard found > max else { return }
            throw .tooLarge(
                entry: "\(place.list)[\(place.index)]",
                "a transaction has at most \(max) \(unit), and this entry makes \(found)")
        }

        private func invalid(_ place: Place, _ detail: String) -> TransactionError {
            .invalid(entry: "\(place.list)[\(place.index)]", detail)
        }
    }
}
