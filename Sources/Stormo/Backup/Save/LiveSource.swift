import NodeCore
import StormoClient
import Wire

/// Reads a cluster with ordinary requests, so each key and each partition is as of its own moment.
struct LiveSource: BackupSource {
    /// Topics whose origins are read at the same time.
    private static let lookupsMax = 64

    let client: StormoClient
    let plans = CommittedPlans()

    func value(of key: Key) async throws -> VersionedValue? { try await BackupRetry.run { try await client.get(key) } }

    func forEachValue(prefix: [UInt8], _ body: (Key, VersionedValue) throws -> Void) async throws {
        var after: [UInt8]? = []
        while let from = after {
            let page = try await BackupRetry.run {
                try await client.scan(prefix: prefix, after: from, limit: WireLimits.scanItemsMax)
            }
            for item in page.items {
                if let value = VersionedValue(item.cell) { try body(item.key, value) }
            }
            after = page.resumeAfter
        }
    }

    func queueRegisters() async throws -> [(Key, VersionedValue)] {
        try await BackupRetry.run { try await QueueBackup.registers(of: client) }
    }

    func topics() async throws -> [SourceTopic] {
        let topics = try await BackupRetry.run { try await client.topics() }
        let origins = try await pipelined(topics, inFlightMax: Self.lookupsMax) { topic in
            try await BackupRetry.run { try await client.origin(of: topic) }
        }
        return zip(topics, origins).map { topic, origin in
            var register = TopicRegister(name: topic.name, id: topic.id, configuration: topic.configuration)
            register.configuration.partitions = UInt32(topic.partitions.count)
            register.origin = origin
            return SourceTopic(register: register, revision: nil) { index in
                let extent = try await BackupRetry.run { try await client.find(topic.name, partition: index, .latest) }
                let log = SourceLog(offsets: extent.firstOffset..<extent.highWatermark) { from in
                    try await BackupRetry.run { try await client.batches(topic, partition: index, from: from) }
                }
                return [log]
            }
        }
    }
}
