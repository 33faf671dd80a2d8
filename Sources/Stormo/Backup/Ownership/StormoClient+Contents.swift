import QueueCore
import StormoClient
import Wire

extension StormoClient {
    /// The cluster's id, as manifests spell it.
    func clusterIDText() throws(ClientError) -> String {
        guard let ring = cluster?.ring else { throw .unreachable("no node has answered with a ring") }
        return ring.clusterID.description
    }

    /// Names some of the cluster's data; nil if it holds at most accounts.
    func exampleOfData() async throws -> String? {
        if let key = try await firstKey(prefix: []) { return "keys, such as '\(key)'" }
        if let topic = try await topics().first { return "topics, such as '\(topic.name)'" }
        if let queue = try await queues().first { return "queues, such as '\(queue.name)'" }
        return try await firstKey(prefix: TimerKey.prefix) == nil ? nil : "delayed records or schedules"
    }

    /// A page that has met only deleted keys is empty, although keys may follow.
    private func firstKey(prefix: [UInt8]) async throws -> Key? {
        var after: [UInt8]? = []
        while let from = after {
            let page = try await scan(prefix: prefix, after: from, limit: WireLimits.scanItemsMax, keysOnly: true)
            if let item = page.items.first { return item.key }
            after = page.resumeAfter
        }
        return nil
    }
}
