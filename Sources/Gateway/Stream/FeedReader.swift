import StormoClient
import Wire
import WireTransport

/// One stream of a ``LiveFeed``. It reads for itself, at its client's pace, whenever it is not in the feed's audience.
///
/// It holds no page while it waits for its client, so one that never reads costs only the bytes that it was sent last.
struct FeedReader: StreamReader {
    /// The partitions that it reads ahead in. Their pages must fit into the gateway's recent pages many times over.
    private static let partitionsAtOnce = 8

    private let feed: LiveFeed
    /// Whether the position that the client gave cannot be resumed.
    private let isReset: Bool
    private var pace: StreamPace
    private var cursor: StreamCursor
    /// The partitions in the order of their turns.
    private var turns: [FeedPartition] = []
    private var advancedMs = SystemClock.monotonicMs

    private var limits: GatewayLimits { feed.feeds.limits }
    private var sink: StreamSink { pace.sink }

    /// The response for a stream that is attached to `feed`, and holds `slot`.
    static func response(
        to call: Call, following feed: LiveFeed, from cursor: StreamCursor, isReset: Bool, slot: ClientSlots.Slot
    ) -> Response {
        .events { [client = call.identity.name] writer in
            let sink = StreamSink(writer)
            feed.markAlone(sink)
            defer {
                feed.forget(sink)
                feed.feeds.detach(from: feed)
                slot.release()
            }
            let pace = StreamPace(sink, for: client, in: feed.feeds, countsEvents: !feed.isOfApplication)
            let reader = OwnReader(FeedReader(feed: feed, isReset: isReset, pace: pace, cursor: cursor))
            try await feed.streams.serve(sink, by: reader)
        }
    }

    func open() async throws {
        var text = ServerSentEvent.opening(id: isReset ? nil : cursor.position.text)
        if isReset { appendReset("{}", to: &text) }
        // Unlike the feed's writes, this one is made even if the stream has just ended: the client needs its position.
        try await sink.writer.send(text)
    }

    mutating func resume(at position: StreamPosition) async throws {
        cursor.position = position
        try await feed.drain(sink)
    }

    mutating func catchUp() async throws -> Bool {
        defer {
            pace.release()
            turns = []
        }
        while !sink.isEnded {
            guard let target = feed.join(sink, at: cursor) else { return true }
            if feed.isOfApplication,
                cursor.position.distance(to: target) > limits.streamResumeRecordsMax + limits.streamQueueMax
            {
                feed.feeds.drop(sink)
                break
            }
            let before = cursor.position
            var (text, neededBytes) = nextText(toward: target, bytesMax: pace.bytesMax)
            let cursor = cursor
            try await pace.send(&text, keepAlive: cursor.keepAlive) { [feed, sink] in
                try await feed.drain(sink)
            }
            try await pace.reserve(neededBytes)
            if cursor.position != before {
                advancedMs = SystemClock.monotonicMs
            } else if neededBytes == nil {
                await sink.wait()
            }
        }
        return false
    }

    /// Reads the pages that are at hand, and asks for those that follow.
    /// - Returns: also the size of the event that has not fitted, if there is one.
    private mutating func nextText(toward target: StreamPosition, bytesMax: Int) -> (StreamText, neededBytes: Int?) {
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
        return (text, neededBytes)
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
