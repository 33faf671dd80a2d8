import NodeCore
import StormoClient
import Wire

/// The topics that the survivors know of, from their registers and their logs.
struct SurvivingTopics {
    private(set) var topics: [TopicRegister] = []
    /// The newest surviving configuration of each partition.
    private(set) var partitions: [PartitionID: PartitionConfiguration] = [:]
    private(set) var warnings: [String] = []

    init(_ keys: inout SurvivingKeys, logs: [RecoveredLog]) {
        var deletedNames: Set<Key> = []
        var deletedIDs: Set<TopicID> = []
        keys.forEach(prefix: TopicRegister.keyPrefix) { key, cell in
            guard let value = VersionedValue(cell)?.value else {
                _ = deletedNames.insert(key)
                return
            }
            if let topic = TopicRegister(value) { topics.append(topic) }
        }
        keys.forEach(prefix: PartitionConfiguration.keyPrefix(nil)) { key, cell in
            guard let id = PartitionConfiguration.partition(of: key) else { return }
            guard let value = VersionedValue(cell)?.value else {
                _ = deletedIDs.insert(id.topic)
                return
            }
            partitions[id] = PartitionConfiguration(value)
        }

        // A log can outlive every replica of its topic's register. It may be the last copy, so only proof of a deletion drops it.
        let used = logs.filter { $0.endOffset > $0.facts.firstOffset }.map(\.partition)
        let orphans = Set(used.map(\.topic)).subtracting(topics.map(\.id)).subtracting(deletedIDs)
        for id in orphans.sorted(by: { $0.rawValue < $1.rawValue }) {
            let name = partitions.first { $0.key.topic == id }?.value.topic
            if let name, deletedNames.contains(TopicRegister.key(name)) { continue }
            let freeName = name.flatMap { name in topics.contains { $0.name == name } ? nil : name } ?? "salvaged-\(id)"
            topics.append(
                TopicRegister(name: freeName, id: id, configuration: TopicConfiguration(partitions: 1, retentionMs: 0)))
            warnings.append(
                "the settings of topic '\(name ?? freeName)' are lost: it is saved as '\(freeName)', without retention or "
                    + "compaction, and may have had more partitions")
        }

        // The survivors may have missed the write that added partitions.
        let highest = Dictionary((used + partitions.keys).map { ($0.topic, $0.index) }, uniquingKeysWith: max)
        for index in topics.indices {
            let known = highest[topics[index].id].map { $0 + 1 } ?? 0
            topics[index].configuration.partitions = max(topics[index].configuration.partitions, known)
        }
    }
}
