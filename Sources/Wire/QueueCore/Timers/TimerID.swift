package import Wire

/// The id of a delayed record, and the transactions that store and cancel the record.
///
/// A generated id contains the record's time, so the record needs one key. A client's own id also has a *pointer* with the time. Both keys
/// change in one transaction, and a record that its pointer does not name has been replaced.
package struct TimerID: Hashable, Sendable {
    package static let prefix = SystemKeys.timerID.prefix
    private static let version: UInt8 = 1

    package let topic: String
    package let text: String

    /// Ids of different topics are independent.
    package init(topic: String, _ text: String) { (self.topic, self.text) = (topic, text) }

    /// Generates an id. No other record of this topic and time may have the same `nonce`.
    package init(topic: String, dueMs: UInt64, nonce: UInt64) {
        self.init(topic: topic, "\(Hex.fixed(dueMs).suffix(12))-\(Hex.fixed(nonce))")
    }

    /// Nil for a key that is no pointer.
    package init?(pointer key: Key) {
        let name = key.bytes.dropFirst(Self.prefix.count)
        guard key.bytes.starts(with: Self.prefix), let end = name.firstIndex(of: UInt8(ascii: "#")) else { return nil }
        self.init(
            topic: String(decoding: name[..<end], as: UTF8.self), String(decoding: name[(end + 1)...], as: UTF8.self))
    }

    package var pointer: Key { Key(Self.prefix + "\(topic)#\(text)".utf8) }

    /// The record's key if the id was generated, and no client has used it as its own since.
    package var generatedKey: Key? {
        guard text.utf8.count == 29, text.dropFirst(12).first == "-" else { return nil }
        return UInt64(text.prefix(12), radix: 16).map(key)
    }

    /// The record's key if it waits for this time.
    package func key(dueMs: UInt64) -> Key { TimerKey.record(topic: topic, dueMs: dueMs, id: text).key }

    /// A version byte and the time.
    package static func pointerValue(dueMs: UInt64) -> [UInt8] {
        var writer = ByteWriter(capacity: 9)
        writer.integer(version)
        writer.integer(dueMs)
        return writer.bytes
    }

    /// The key that a pointer's value names.
    package func key(pointedTo value: [UInt8]) throws(WireError) -> Key {
        try ByteReader.read(value, version: Self.version, of: "a delayed record's id") { reader throws(WireError) in
            key(dueMs: try reader.integer("time"))
        }
    }

    /// The writes that go with the put of a record under a client's id. They need no check: if `previous` is outdated, the replaced
    /// record stays until its time and is dropped then.
    package func repointing(to dueMs: UInt64, from previous: Key?) -> [Transact.Write] {
        let put = Transact.Write(key: pointer, kind: .put, value: Self.pointerValue(dueMs: dueMs))
        guard let old = previous ?? generatedKey, old != key(dueMs: dueMs) else { return [put] }
        return [put, Transact.Write(key: old, kind: .delete)]
    }

    /// Deletes a record unless `found`, which is its pointer or its generated key, has changed since it was read.
    package func cancellation(found: Key, value: [UInt8], version: Ballot) throws(WireError) -> Transact {
        let keys = found == pointer ? [pointer, try key(pointedTo: value)] : [found]
        return Transact(
            checks: TimerMutation.cancelUnchecked.isOn ? [] : [.init(key: found, kind: .version, version: version)],
            writes: keys.map { .init(key: $0, kind: .delete) })
    }
}
