import QueueCore
package import Wire

/// What can be known of the topics while a listing finds no quorum. It lacks those of which no answering node has a copy.
package struct SurvivingTopics: Sendable {
    /// The topics that could be described, with what their primaries say.
    package var topics: [TopicInfo]
    /// The names of the others: their register has no quorum, or none of their partitions' registers has.
    package var unreadable: [String]
    /// The queues of which an answering node has a copy.
    package var queues: [QueuePlace] = []

    /// A result that is put together by hand.
    package init(topics: [TopicInfo], unreadable: [String]) { (self.topics, self.unreadable) = (topics, unreadable) }

    /// Nil unless `nodes` are enough for one quorum and tell of their copies.
    /// - Parameter isReadable: whether a key has a quorum. The others are not asked for, since that would take until the deadline.
    package init?(from client: StormoClient, at nodes: [NodeID], isReadable: @escaping @Sendable (Key) -> Bool) async {
        let engine = client.router.engine
        let queues = SideTask { await Self.queues(client, at: nodes, isReadable) }
        let (keys, copies) = await Self.keys(at: nodes, engine) { .topicCopiesRequest(TopicCopiesRequest(after: $0)) }
        guard let ring = client.cluster?.ring, copies >= ring.quorum else { return nil }
        let names = keys.map { String(decoding: $0.bytes.dropFirst(TopicRegister.keyPrefix.count), as: UTF8.self) }
        let described = await pipelined(names, inFlightMax: ListingLimits.inFlightMax) { name -> [TopicInfo]? in
            guard isReadable(TopicRegister.key(name)) else { return nil }
            return try? await Self.describe(name, client, isReadable).map { [$0] } ?? []
        }
        topics = await LogSurvey(Array(described.compactMap(\.self).joined()), engine: engine).topics
        unreadable = zip(names, described).filter { $1 == nil }.map(\.0)
        self.queues = await queues.value
    }

    private static func describe(
        _ name: String, _ client: StormoClient, _ isReadable: @escaping @Sendable (Key) -> Bool
    )
        async throws(ClientError) -> TopicInfo?
    {
        guard let topic = try await client.get(TopicRegister.key(name)).flatMap({ TopicRegister($0.value) }) else {
            return nil
        }
        let indices = Array(0..<topic.configuration.partitions)
        let partitions = await pipelined(indices, inFlightMax: ListingLimits.inFlightMax) { index in
            let key = PartitionConfiguration.key(PartitionID(topic: topic.id, index: index))
            let cell = isReadable(key) ? try? await client.cell(of: key) : nil
            return PartitionConfiguration(in: cell)?.info(index: index) ?? .unreadable(index: index)
        }
        return TopicInfo(name: topic.name, id: topic.id, configuration: topic.configuration, partitions: partitions)
    }

    private static func queues(
        _ client: StormoClient, at nodes: [NodeID], _ isReadable: @escaping @Sendable (Key) -> Bool
    )
        async -> [QueuePlace]
    {
        let found = await keys(at: nodes, client.router.engine) { .queueCopiesRequest(QueueCopiesRequest(after: $0)) }
        let names = found.keys.compactMap { if case .definition(let name) = QueueKey($0) { name } else { nil } }
        return await pipelined(names, inFlightMax: ListingLimits.inFlightMax) { name in
            let key = QueueKey.definition(queue: name).key
            let definition = isReadable(key) ? try? await client.get(key).map { try QueueDefinition($0.value) } : nil
            return QueuePlace(name: name, topic: definition?.topic, id: definition?.id)
        }
    }

    /// The keys whose newest copy is no deletion, in their order, and how many nodes have answered.
    private static func keys(
        at nodes: [NodeID], _ engine: RouterEngine, request: @escaping @Sendable (_ after: [UInt8]) -> Message
    ) async -> (keys: [Key], copies: Int) {
        let copies = await pipelined(nodes, inFlightMax: max(1, nodes.count)) { node -> [ScanItem]? in
            var (items, after) = ([ScanItem](), [UInt8]?.some([]))
            while let from = after {
                guard
                    case .scanAnswer(let page) = try? await engine.send(
                        request(from), to: .primary(node), safety: .repeatable)
                else { return nil }
                items += page.items
                after = page.resumeAfter
            }
            return items
        }.compactMap(\.self)
        let newest = Dictionary(copies.joined().map { ($0.key, $0.cell) }) { $0.version > $1.version ? $0 : $1 }
        return (newest.filter { $0.value.content != .tombstone }.keys.sorted(), copies.count)
    }
}
