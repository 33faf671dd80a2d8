package import QueueCore
import Wire

/// The records of a topic that the default retention keeps beyond their week for one reader.
package struct HeldRecords: Hashable, Sendable {
    package let reader: TopicReaders.Reader
    package let topic: String
    /// From the reader's position to the end, on one replica. The records of a partition are taken to be of equal size.
    package let bytes: UInt64

    /// Describes what one reader holds back.
    package init(reader: TopicReaders.Reader, topic: String, bytes: UInt64) {
        (self.reader, self.topic, self.bytes) = (reader, topic, bytes)
    }

    /// Returns the largest first. It scans all queues and groups, so ask only if a node reports `partitions_held_back`.
    static func all(in survey: LogSurvey, client: StormoClient) async throws(ClientError) -> [HeldRecords] {
        var readers = TopicReaders(beganMs: .max)
        for prefix in [QueueKey.prefix, GroupRegister.keyPrefix] {
            try await client.forEachPage(prefix: prefix.description) { items throws(ClientError) in
                for item in items { try StormoClient.coding { () throws(WireError) in try readers.add(item) } }
            }
        }
        readers.finish()
        var behind: [(held: HeldRecords, place: LogSurvey.Place, log: LogExtent)] = []
        for topic in survey.topics where topic.configuration.keepsUnfinished {
            for partition in topic.partitions {
                guard let log = partition.extent else { continue }
                let id = PartitionID(topic: topic.id, index: partition.index)
                for (reader, offset) in readers.needs(of: id, in: topic.name, from: log.firstOffset, cuts: LogCuts())
                where offset < log.highWatermark {
                    let held = HeldRecords(reader: reader, topic: topic.name, bytes: 0)
                    behind.append((held, LogSurvey.Place(partition: id, offset: offset), log))
                }
            }
        }
        let found = await survey.find(behind.map(\.place))
        let cutoffMs = client.clusterTimeMs - TopicConfiguration.defaultRetentionMs
        return Dictionary(grouping: behind, by: \.held).compactMap { held, parts in
            guard parts.contains(where: { (1..<cutoffMs).contains(found[$0.place]?.appendedMs ?? 0) }) else {
                return nil
            }
            let bytes = parts.reduce(0.0) {
                $0 + Double($1.log.bytes) * Double($1.log.highWatermark - $1.place.offset) / Double($1.log.records)
            }
            return HeldRecords(reader: held.reader, topic: held.topic, bytes: UInt64(bytes))
        }.sorted { ($1.bytes, $0.topic, "\($0.reader)") < ($0.bytes, $1.topic, "\($1.reader)") }
    }
}
