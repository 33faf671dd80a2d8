import Wire

/// The registers that keep a committed transaction's batches once it has given up its keys and its slot.
///
/// Batches and barriers are encoded as slots and lie under their prefix, so restarts and backups find them as they find any plan.
enum DeferredKeys {
    private static let prefix = SystemKeys.slot.key("deferred/").bytes
    private static let noteVersion: UInt8 = 1

    /// While this key exists, no transaction with records for the partition commits: it could overtake a deferred batch.
    static func barrier(of partition: PartitionID) -> Key { Key(prefix + "\(partition)".utf8) }

    static let barrierValue = TransactionSlot(attempt: .zero, plan: TransactionPlan()).encoded

    static func batchPrefix(of partition: PartitionID) -> [UInt8] { prefix + "\(partition)/".utf8 }

    static func batch(of attempt: Ballot, in partition: PartitionID) -> Key {
        Key(batchPrefix(of: partition) + "\(attempt)".utf8)
    }

    /// The partition of a batch or a barrier; nil for any other key.
    static func partition(of key: Key) -> PartitionID? {
        guard key.bytes.starts(with: prefix) else { return nil }
        let parts = String(decoding: key.bytes.dropFirst(prefix.count), as: UTF8.self).split(separator: "/")
        guard parts.count >= 2, let topic = UInt64(parts[0], radix: 16), let index = UInt32(parts[1]) else {
            return nil
        }
        return PartitionID(topic: TopicID(topic), index: index)
    }

    /// Lists the batches of an outcome's transaction, so that a retry can tell whether its records are still pending.
    static func note(on outcome: Key) -> Key {
        Key(SystemKeys.pendingOutcome.prefix + outcome.bytes.dropFirst(Transact.outcomePrefix.count))
    }

    static func noteValue(_ batches: [Key]) -> [UInt8] {
        var writer = ByteWriter()
        writer.integer(noteVersion)
        writer.list(batches) { $0.key($1) }
        return writer.bytes
    }

    static func batches(inNote value: [UInt8]) throws(WireError) -> [Key] {
        try ByteReader.read(value, version: noteVersion, of: "a list of deferred batches") { reader throws(WireError) in
            try reader.list("batches", max: WireLimits.listItemsMax) { reader throws(WireError) in try reader.key() }
        }
    }
}
