package import StormoClient
package import Wire

/// A topic's life and the present end of each of its partitions.
package struct TopicEnds: Sendable {
    /// Nil when it does not exist.
    let info: TopicInfo?
    /// Next offsets by partition.
    package let offsets: [Offset]
    /// The first offsets that retention has left, by partition.
    let firstOffsets: [Offset]

    /// Its id; nil when it does not exist.
    package var id: TopicID? { info?.id }

    var shape: TopicShape { TopicShape(info) }

    /// Asks for them.
    package static func of(_ topic: String, by client: StormoClient) async throws(ClientError) -> TopicEnds {
        guard let info = try await client.topic(topic) else {
            return TopicEnds(info: nil, offsets: [], firstOffsets: [])
        }
        let ends = try await pipelined(Array(0..<info.configuration.partitions), inFlightMax: 16) {
            partition throws(ClientError) -> FetchedRecords in
            try await client.fetch(topic, partition: partition, offset: .max)
        }
        return TopicEnds(info: info, offsets: ends.map(\.nextOffset), firstOffsets: ends.map(\.firstOffset))
    }

    /// As `TopicTail` wants them.
    package var positions: [UInt32: Offset] {
        var positions: [UInt32: Offset] = [:]
        for (partition, offset) in offsets.enumerated() { positions[UInt32(partition)] = offset }
        return positions
    }
}

/// What a feed has to know of a topic.
struct TopicShape: Sendable {
    /// Nil when it does not exist.
    let id: TopicID?
    /// By partition.
    let epochs: [LogEpoch]

    init(_ info: TopicInfo?) { (id, epochs) = (info?.id, info?.partitions.map(\.epoch) ?? []) }
}

extension StreamPosition {
    init(_ ends: [TopicEnds]) {
        self.init(incarnation: Self.incarnation(of: ends.map(\.id)), offsets: ends.map(\.offsets))
    }
}
