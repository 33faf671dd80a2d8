import NIOCore
import Synchronization
import Wire
import WireTransport

/// How much a stream outside its audience may send at a time, and the memory that it holds for that.
///
/// A small part needs no reservation, so a stream goes on even while others hold all of its client's memory.
struct StreamPace {
    /// The most that a stream reserves for several events, in bytes: a watch's page of text.
    private static let reservedBytesMax = 3 << 20

    let sink: StreamSink
    /// The name that its memory counts against.
    private let client: String
    private let feeds: LiveFeeds
    private let countsEvents: Bool
    private var memory: ClientSlots.Slot?
    private var sentMs = SystemClock.monotonicMs
    /// What the next text may take.
    private(set) var bytesMax: Int

    init(_ sink: StreamSink, for client: String, in feeds: LiveFeeds, countsEvents: Bool) {
        (self.sink, self.client, self.feeds, self.countsEvents) = (sink, client, feeds, countsEvents)
        bytesMax = feeds.limits.streamPartBytes
    }

    mutating func release() {
        memory.take()?.release()
        bytesMax = feeds.limits.streamPartBytes
    }

    /// Makes room for a longer text, if the gateway can spare it.
    mutating func reserveIfSpare(_ wantedBytes: Int) {
        let bytes = min(wantedBytes, Self.reservedBytesMax)
        guard bytes > bytesMax, let slot = feeds.memory.events.reserveIfSpare(bytes: bytes, for: client) else { return }
        release()
        (bytesMax, memory) = (bytes, slot)
    }

    /// Gives back the room of the last text, and waits for that of an event which has not fitted into it.
    mutating func reserve(_ neededBytes: Int?) async throws {
        release()
        guard let neededBytes else { return }
        reserveIfSpare(max(neededBytes, feeds.limits.topicStreamBytesMax))
        guard neededBytes > bytesMax else { return }
        release()
        memory = try await feeds.memory.events.reserve(bytes: neededBytes, for: client)
        bytesMax = neededBytes
    }

    /// Writes a text, or `keepAlive` in place of an empty one after a silence. Returns when the socket has taken it.
    /// It takes the bytes out of `text`, so that the caller holds none while the client does not read.
    /// - Parameter drain: waits for the client instead of the sink's own `drain`.
    mutating func send(
        _ text: inout StreamText, keepAlive: @autoclosure () -> [UInt8] = ServerSentEvent.comment,
        drain: (() async throws -> Void)? = nil
    ) async throws {
        let nowMs = SystemClock.monotonicMs
        if text.bytes.isEmpty, nowMs >= sentMs + feeds.limits.streamCommentMs { text.bytes = keepAlive() }
        guard !text.bytes.isEmpty else { return }
        sentMs = nowMs
        if countsEvents { feeds.metrics.count(.streamEvents, by: UInt64(text.events)) }
        if text.bytes.count <= feeds.limits.streamPartBytes { release() }
        guard let slot = memory.take() else {
            return try await write([StreamChunk(exchange(&text.bytes, with: []))], drain: drain)
        }
        release()
        // The slot is held meanwhile, so the memory bounds how many texts a crowd makes before the loop serves its sockets again.
        let isInCrowd = feeds.memory.events.recordText(of: sink)
        if isInCrowd { await sink.yieldLoop() }
        // A lone reader of a backlog would lose a fifth of its rate by preparing its texts for others.
        let (head, tail) = isInCrowd ? text.removeAroundLongLine(bytesMax: bytesMax) : ([], [])
        let hash = isInCrowd ? XXH64.hash(text.bytes) : UInt64(truncatingIfNeeded: sink.hashValue)
        let (chunk, releaseText) = feeds.memory.events.hold(
            exchange(&text.bytes, with: []), hash: hash, in: slot, for: client)
        defer { releaseText() }
        // TLS makes a copy for each connection, so it gets one part at a time.
        let parts = head + (sink.writer.isPlain ? [chunk] : chunk.parts(of: bytesMax, for: sink.writer.framing)) + tail
        let watchdog = scheduleDrop()
        defer { watchdog.cancel() }
        try await write(parts, drain: drain)
    }

    private func write(_ parts: [StreamChunk], drain: (() async throws -> Void)?) async throws {
        // An ended stream takes no further part, and nothing may follow half an event.
        defer { if parts.count > 1, sink.isEnded { sink.writer.channel.close(promise: nil) } }
        try await sink.writer.access?.check()
        for part in parts where await !StreamSink.write([(sink, part)]).isEmpty {
            if let drain { try await drain() } else { try await sink.drain() }
        }
    }

    /// Drops the stream once its client has read nothing for a while, and another stream waits for its memory.
    private func scheduleDrop() -> RepeatedTask {
        let earlier = Mutex<UInt64?>(nil)
        let period = TimeAmount.milliseconds(Int64(feeds.limits.streamStallMs))
        return sink.writer.channel.eventLoop.scheduleRepeatedTask(initialDelay: .milliseconds(100), delay: period) {
            [sink, client, feeds] _ in
            let acknowledged = sink.acknowledgedBytes
            let hasRead = earlier.withLock { exchange(&$0, with: acknowledged) } != acknowledged
            if !hasRead, feeds.memory.events.isWanted(from: client) { feeds.drop(sink) }
        }
    }
}

extension StreamText {
    /// Cuts the text down to its middle line, if the rest has at most `bytesMax`. Streams that get the same value then hold the same text,
    /// although their ids differ.
    /// - Returns: the chunks before and after that line, at most one each.
    fileprivate mutating func removeAroundLongLine(bytesMax: Int) -> (head: [StreamChunk], tail: [StreamChunk]) {
        let (newline, marginBytes) = (UInt8(ascii: "\n"), min(bytesMax, bytes.count) / 2)
        let start = bytes.prefix(marginBytes).lastIndex(of: newline).map { $0 + 1 } ?? 0
        let end = bytes.suffix(marginBytes).firstIndex(of: newline) ?? bytes.count
        guard start < end, !bytes[start..<end].contains(newline) else { return ([], []) }
        let (head, tail) = (Array(bytes[..<start]), Array(bytes[end...]))
        bytes.removeLast(tail.count)
        bytes.removeFirst(head.count)
        return (head.isEmpty ? [] : [StreamChunk(head)], tail.isEmpty ? [] : [StreamChunk(tail)])
    }
}
