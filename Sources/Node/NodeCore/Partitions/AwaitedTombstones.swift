import Wire

/// A replica deletes its log only on the word of a tombstone, because an absent register may be a lost one. The tombstones of a topic and
/// of its partitions therefore stay until no member of the ring has anything left that they would end.
extension PartitionReplicas {
    /// Returns the keys whose tombstones this node still needs, and has those partitions read their configurations.
    mutating func findAwaitedTombstones(among items: [Collect.Item], _ context: inout NodeContext) -> [Key] {
        items.map(\.key).filter { key in
            guard key.endsLogs else { return false }
            guard SystemKeys(key) == .partition else { return servesTopic(withRegister: key) }
            guard let id = PartitionConfiguration.partition(of: key), partitions[id]?.log != nil else { return false }
            context.announceConfiguration(of: id, to: [context.identity.id])
            return true
        }
    }

    /// An interrupted deletion leaves partitions, which their primaries discard at the next review of the topic.
    private func servesTopic(withRegister key: Key) -> Bool {
        let name = String(decoding: key.bytes.dropFirst(TopicRegister.keyPrefix.count), as: UTF8.self)
        return partitions.all.contains { $0.topic == name && ($0.follower == nil || $0.follower?.isReplica == true) }
    }
}

extension Key {
    /// Whether nodes delete logs when they read this key's tombstone. Its collection needs the word of every member of the ring.
    var endsLogs: Bool {
        isSystem && [.topic, .partition].contains(SystemKeys(self)) && !Mutation.tombstoneGoesBeforeLogs.isOn
    }
}
