import StormoClient
import Wire
import WireTransport

/// One stream of a ``LiveFeed``. It reads for itself, at its client's pace, whenever it is not in the feed's audience.
///
/// It holds no page while it waits for its client, so one that never reads costs only the bytes that it was sent last.
struct FeedReader {
    /// How long a browser waits before it connects again, in ms.
    private static let retryMs = 2_000
    /// The partitions that it reads ahead in. Their pages must fit into the gateway's recent pages many times over.
    private static let partitionsAtOnce = 8

    private let feed: LiveFeed
    private let sink: StreamSink
    /// The name that its memory counts against.
    private let client: String
    private var cursor: StreamCursor
    /// The partitions in the order of their turns.
    private var turns: [FeedPartition] = []
    private var sentMs = SystemClock.monotonicMs
    private var advancedMs = SystemClock.monotonicMs

    private var limits: GatewayLimits { feed.feeds.limits }

    /// The response for a stream that is attached to `feed`, and holds `slot`.
    /// - Parameter isReset: whether the position that the client gave cannot be resumed.
    static func response(
        to call: Call, following feed: LiveFeed, from cursor: StreamCursor, isReset: Bool, slot: ClientSlots.Slot
    ) -> Response {
        .events { [client = call.identity.name] writer in
            let sink = StreamSink(writer)
            feed.add(sink)
            defer {
                feed.remove(sink)
                feed.feeds.detach(from: feed)
                slot.release()
            }
            var reader = FeedReader(feed: feed, sink: sink, client: client, cursor: cursor)
            try await withTaskCancellationHandler {
                try await reader.open(isReset: isReset)
                while try await reader.catchUp(), let position = await sink.waitForRelease() {
                    try await reader.resume(at: position)
                }
            } onCancel: {
                sink.end()
            }
        }
    }

    private func open(isReset: Bool) async throws {
        var text = ServerSentEvent.opening(id: cursor.position.text, retryMs: Self.retryMs)
        if isReset { appendReset("{}", to: &text) }
        // Unlike the feed's writes, this one is made even if the stream has just ended: the client needs its position.
        try await sink.writer.send(text)
    }

    private mutating func resume(at position: StreamPosition) async throws {
        cursor.position = position
        try await feed.drain(sink)
    }

    /// Returns true once the stream is in the audience, and false if it has ended.
    private mutating func catchUp() async throws -> Bool {
        var room: (bytes: Int, memory: ClientSlots.Slot?) = (limits.streamPartBytes, nil)
        defer {
            room.memory?.release()
            turns = []
        }
        while !sink.isEnded {
            guard let target = feed.join(sink, at: cursor) else { return true }
            if feed.isOfApplication,
                cursor.position.distance(to: target) > limits.streamResumeRecordsMax + limits.streamQueueMax
            {
                feed.drop(sink)
                break
            }
            let before = cursor.position
            let (chunk, neededBytes) = nextChunk(toward: target, bytesMax: room.bytes)
            if let chunk { try await send(chunk) }
            room.memory.take()?.release()
            room = try await reserve(neededBytes)
            if cursor.position != before {
                advancedMs = SystemClock.monotonicMs
            } else if neededBytes == nil {
                await sink.wait()
            }
        }
        return false
    }

    /// A small part needs no reservation, so a stream goes on even while others hold all of its client's memory.
    private func reserve(_ neededBytes: Int?) async throws -> (bytes: Int, memory: ClientSlots.Slot?) {
        guard let neededBytes else { return (limits.streamPartBytes, nil) }
        let (memory, bytes) = (feed.feeds.memory, max(neededBytes, limits.topicStreamBytesMax))
        if let slot = memory.reserveEventsIfFree(bytes: bytes, for: client) { return (bytes, slot) }
        guard neededBytes > limits.streamPartBytes else { return (limits.streamPartBytes, nil) }
        let slot = try await memory.reserveEvents(bytes: neededBytes, for: client, unlessAtMost: 0)
        return (neededBytes, slot)
    }

    private func send(_ chunk: StreamChunk) async throws {
        try await sink.writer.access?.check()
        if await !StreamSink.write([(sink, chunk)]).isEmpty { try await feed.drain(sink) }
    }

    /// Reads the pages that are at hand, and asks for those that follow.
    /// - Returns: also the size of the event that has not fitted, if there is one.
    private mutating func nextChunk(toward target: StreamPosition, bytesMax: Int) -> (StreamChunk?, neededBytes: Int?) {
        let nowMs = SystemClock.monotonicMs
        if turns.count != target.offsets.reduce(0, { $0 + $1.count }) { turns = target.partitions }
        if nowMs >= advancedMs + limits.watchPauseMs {
            // Partitions that are down must not keep the others from their turns.
            for partition in due(target) { endTurn(of: partition) }
            advancedMs = nowMs
        }
        var text = StreamText()
        var neededBytes: Int?
        for partition in due(target) {
            while cursor.position[partition] < target[partition],
                let page = feed.page(of: partition, at: cursor.position[partition], for: sink), neededBytes == nil
            {
                if page.isGone {
                    reportLoss(of: page, target, to: &text.bytes)
                } else {
                    neededBytes = cursor.read(page, of: feed.sources[partition.topic], into: &text, bytesMax: bytesMax)
                    if neededBytes == nil, turns.last != partition { endTurn(of: partition) }
                }
            }
        }
        if text.bytes.isEmpty, nowMs >= sentMs + limits.streamCommentMs { text.bytes = cursor.keepAlive }
        guard !text.bytes.isEmpty else { return (nil, neededBytes) }
        sentMs = nowMs
        if !feed.isOfApplication { feed.feeds.metrics.count(.streamEvents, by: UInt64(text.events)) }
        return (StreamChunk(text.bytes), neededBytes)
    }

    private func due(_ target: StreamPosition) -> [FeedPartition] {
        Array(turns.lazy.filter { [cursor] in cursor.position[$0] < target[$0] }.prefix(Self.partitionsAtOnce))
    }

    private mutating func endTurn(of partition: FeedPartition) {
        turns.removeAll { $0 == partition }
        turns.append(partition)
    }

    /// A topic's client goes on at the first record that is left. An application's has to read the present state again.
    private mutating func reportLoss(of page: RecordPage, _ target: StreamPosition, to text: inout [UInt8]) {
        guard feed.isOfApplication else {
            let first = page.offsets.upperBound
            cursor.position[page.partition] = first
            return appendReset("{\"partition\":\(page.partition.index),\"first_offset\":\(first)}", to: &text)
        }
        cursor.position = target
        appendReset("{}", to: &text)
    }

    private func appendReset(_ json: String, to text: inout [UInt8]) {
        feed.feeds.metrics.count(.streamResets)
        ServerSentEvent.append(id: cursor.position.text, name: "reset", json: Array(json.utf8), to: &text)
    }
}
