import QueueCore
import Wire

/// A page of the messages that wait for a worker, by partition and offset.
package struct ReadyMessages: Sendable {
    package private(set) var page: QueuePage
    /// The partitions that could not be read.
    package private(set) var skipped: [(partition: UInt32, reason: String)] = []

    /// `start` is the `next` of the previous page.
    package init(of name: String, from start: RecordPosition?, limit: Int, client: StormoClient)
        async throws(QueueError)
    {
        let queue = try await OpenQueue(name, client: client)
        let surveyed = try await inCluster { () throws(ClientError) in try await client.surveyTopic(queue.topic.name) }
        page = QueuePage(limit: limit)
        for partition in (surveyed?.topic ?? queue.topic).partitions where partition.index >= start?.partition ?? 0 {
            guard let log = partition.extent else {
                skipped.append((partition.index, "it has no primary that responds"))
                continue
            }
            let first = partition.index == start?.partition ? start?.offset ?? 0 : 0
            do throws(ClientError) {
                try await fill(
                    from: first, in: log.firstOffset..<max(log.firstOffset, log.highWatermark),
                    of: queue.partition(partition.index), limit: limit)
            } catch { skipped.append((partition.index, error.description)) }
            guard page.next == nil else { return }
        }
    }

    private mutating func fill(from start: Offset, in log: Range<Offset>, of partition: QueuePartition, limit: Int)
        async throws(ClientError)
    {
        let state = try await partition.state()
        var cache = try await partition.shelves(of: state)
        let seen = state.readyMessages(
            from: start, limit: limit + 1, partition.definition.policy, loaded: cache.shelves,
            nowMs: partition.client.router.nowMs)
        for message in seen where hasRoom(for: message.offset, in: partition) {
            let record = try await partition.record(
                at: message.offset, copyExpiryMs: message.copyExpiryMs, cache: &cache)
            add(record, at: message.offset, attempt: message.attempt, in: partition)
        }
        var offset = max(start, state.next, log.lowerBound)
        while offset < log.upperBound, hasRoom(for: offset, in: partition) {
            let fetched = try await partition.client.fetch(
                partition.definition.topic, partition: partition.index, offset: offset,
                bytesMax: QueueTuning.fetchBytesMax, incarnation: partition.definition.topicID)
            for item in fetched.records where hasRoom(for: item.position.offset, in: partition) {
                add(item.record, at: item.position.offset, attempt: 0, in: partition)
            }
            guard fetched.nextOffset > offset else {
                throw .refused(.notReady, "it does not serve offset \(offset) yet")
            }
            offset = fetched.nextOffset
        }
    }

    /// A full page ends before the first message that it has no room for.
    private mutating func hasRoom(for offset: Offset, in partition: QueuePartition) -> Bool {
        if page.isFull, page.next == nil { page.next = RecordPosition(partition: partition.index, offset: offset) }
        return page.next == nil
    }

    private mutating func add(_ record: Record?, at offset: Offset, attempt: Int, in partition: QueuePartition) {
        let position = RecordPosition(partition: partition.index, offset: offset)
        page.add(QueuePage.Item(position: position, record: record, attempt: attempt))
    }
}
