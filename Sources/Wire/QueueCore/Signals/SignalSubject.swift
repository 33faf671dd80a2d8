package import Wire

/// The numbers by which a client names what nodes are to signal. A collision only causes signals that the client ignores.
package enum SignalSubject {
    private static let topicPrefix = TopicRegister.keyPrefix

    /// All registers of a queue share one subject. Nil for a key that belongs to neither a queue nor a topic.
    package static func of(_ key: Key) -> UInt64? {
        if key.bytes.starts(with: topicPrefix) { return XXH64.hash(key.bytes) }
        let prefix = QueueKey.prefix.bytes
        guard key.bytes.starts(with: prefix), let slash = key.bytes[prefix.count...].firstIndex(of: UInt8(ascii: "/"))
        else { return nil }
        return XXH64.hash(Array(key.bytes[...slash]))
    }

    /// Everything that can end a wait for a queue's messages.
    package static func all(ofQueue queue: String, topic: String, id: TopicID) -> [UInt64] {
        [QueueKey.prefix(of: queue), TopicRegister.key(topic)].compactMap(of) + [id.rawValue]
    }
}
