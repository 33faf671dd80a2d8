package import Wire

/// What can be known of the topics while a listing finds no quorum. It lacks those of which no answering node has a copy.
package struct SurvivingTopics: Sendable {
    /// The topics that could be described, with what their primaries say.
    package var topics: [TopicInfo]
    /// The names of the others: their register has no quorum, or none of their partitions' registers has.
    package var unreadable: [String]

    /// A result that is put together by hand.
    package init(topics: [TopicInfo], unreadable: [String]) { (self.topics, self.unreadable) = (topics, unreadable) }

    /// Nil unless enough members for one quorum can tell of their copies.
    init?(from client: StormoClient) async {
        guard let ring = client.cluster?.ring else { return nil }
        let members = ring.members.map(\.id)
        let engine = client.router.engine
        let copies = await pipelined(members, inFlightMax: members.count) { try? await Self.copies(at: $0, engine) }
            .compactMap(\.self)
        guard copies.count >= ring.quorum else { return nil }
        let newest = Dictionary(copies.joined().map { ($0.key, $0.cell) }) { $0.version > $1.version ? $0 : $1 }
        let names = newest.filter { $0.value.content != .tombstone }.keys.map {
            String(decoding: $0.bytes.dropFirst(TopicRegister.keyPrefix.count), as: UTF8.self)
        }.sorted()
        let described = await pipelined(names, inFlightMax: ListingLimits.inFlightMax) {
            try? await TopicDirectory.describe($0, engine).map { [$0] } ?? []
        }
        topics = await LogSurvey(Array(described.compactMap(\.self).joined()), engine: engine).topics
        unreadable = zip(names, described).filter { $1 == nil }.map(\.0)
    }

    private static func copies(at node: NodeID, _ engine: RouterEngine) async throws(ClientError) -> [ScanItem] {
        var (items, after) = ([ScanItem](), [UInt8]?.some([]))
        while let from = after {
            let request = Message.topicCopiesRequest(TopicCopiesRequest(after: from))
            guard case .scanAnswer(let page) = try await engine.send(request, to: .primary(node), safety: .repeatable)
            else { throw Router.unexpectedAnswer }
            items += page.items
            after = page.resumeAfter
        }
        return items
    }
}
