package import StormoClient
package import Wire

/// A position in every partition of a topic, which an application can store.
package struct TopicMark: Codable, Hashable, Sendable {
    /// The topic's id, which changes when it is deleted and created again; nil if it does not exist.
    package var incarnation: String?
    /// The next offset by partition. A partition that was added later begins at 0.
    package var offsets: [Offset]

    package init(incarnation: String?, offsets: [Offset]) {
        self.incarnation = incarnation
        self.offsets = offsets
    }

    /// Returns the offsets between two marks by partition; nil if `end` does not continue the same log.
    package func ranges(to end: TopicMark) -> [Range<Offset>]? {
        guard incarnation == end.incarnation, offsets.count <= end.offsets.count,
            zip(offsets, end.offsets).allSatisfy({ $0 <= $1 })
        else { return nil }
        return end.offsets.enumerated().map { ($0 < offsets.count ? offsets[$0] : 0)..<$1 }
    }
}

extension StormoClient {
    /// See `ApplicationCluster`.
    package func mark(of topic: String, atMs: UInt64?) async throws(ClientError) -> TopicMark {
        guard let info = try await self.topic(topic) else { return TopicMark(incarnation: nil, offsets: []) }
        let offsets = try await pipelined(Array(0..<info.configuration.partitions), inFlightMax: 16) {
            partition throws(ClientError) -> Offset in
            guard let atMs else { return try await self.fetch(topic, partition: partition, offset: .max).nextOffset }
            return try await self.find(topic, partition: partition, .time(atMs)).offset
        }
        return TopicMark(incarnation: info.id.description, offsets: offsets)
    }

    /// See `ApplicationCluster`.
    package func read(_ topic: String, in ranges: [Range<Offset>], _ handle: (Record) -> Void) async throws(ClientError)
    {
        for (partition, range) in ranges.enumerated() {
            var offset = range.lowerBound
            while offset < range.upperBound {
                let page = try await fetch(topic, partition: UInt32(partition), offset: offset)
                guard page.nextOffset > offset else {
                    throw .refused(.offsetOutOfRange, "partition \(partition) of \(topic) ends at \(offset)")
                }
                for entry in page.records where range.contains(entry.position.offset) { handle(entry.record) }
                offset = page.nextOffset
            }
        }
    }
}
