import Glibc
import NIOCore
import Synchronization

/// Bytes of a stream's body, framed once for all connections that get them.
struct StreamChunk: Equatable, Sendable {
    private let framed: ByteBuffer
    private let plain: ByteBuffer

    init(_ bytes: [UInt8]) {
        precondition(!bytes.isEmpty, "an empty chunk would end the stream")
        let digits = (Int.bitWidth - bytes.count.leadingZeroBitCount + 3) / 4
        var buffer = ByteBufferAllocator().buffer(capacity: digits + bytes.count + 4)
        for place in (0..<digits).reversed() {
            let digit = UInt8(bytes.count >> (4 * place) & 15)
            buffer.writeInteger(digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10))
        }
        buffer.writeStaticString("\r\n")
        buffer.writeBytes(bytes)
        buffer.writeStaticString("\r\n")
        framed = buffer
        plain = buffer.getSlice(at: digits + 2, length: bytes.count) ?? ByteBuffer()
    }

    private init(part: ByteBuffer) { (framed, plain) = (part, part) }

    static func == (left: StreamChunk, right: StreamChunk) -> Bool { left.framed == right.framed }

    func buffer(for framing: ResponseFraming) -> ByteBuffer { framing.isHTTP10 ? plain : framed }

    /// The same bytes in parts of at most `bytesMax`, without a copy.
    func parts(of bytesMax: Int, for framing: ResponseFraming) -> [StreamChunk] {
        var (rest, parts) = (buffer(for: framing), [StreamChunk]())
        while rest.readableBytes > 0, let part = rest.readSlice(length: min(bytesMax, rest.readableBytes)) {
            parts.append(StreamChunk(part: part))
        }
        return parts
    }
}

/// The connection of one stream. Its own task writes to it while it is behind, and its feed while that task waits.
final class StreamSink: Hashable, Sendable {
    /// How many connections an event loop writes to before it serves other requests again.
    private static let writesAtOnce = 1_024
    /// A task that is due at once would run before the loop looks at its sockets.
    private static let yieldTime = TimeAmount.microseconds(50)
    /// What the kernel holds of a stream beyond the client's window. By default it takes megabytes, and a thousand unread streams then
    /// exhaust the host's memory for TCP, which stalls all its connections.
    private static let unsentBytesMax: SocketOptionValue = 64 << 10
    /// The place of `tcpi_bytes_acked` in Linux's `tcp_info`, in words of eight bytes. Glibc's structure ends before it.
    private static let acknowledgedIndex = 15

    private struct State {
        var isWoken = false
        var waiter: UnsafeContinuation<Void, Never>?
    }

    let writer: ResponseWriter
    private let loop: any EventLoop
    private let hasEnded = Atomic(false)
    private let state = Mutex(State())
    /// The connection's socket while the channel has nothing to write and changes no bytes. Only the event loop uses it.
    private nonisolated(unsafe) var idleSocket: NIOBSDSocket.Handle?

    init(_ writer: ResponseWriter) {
        (self.writer, loop) = (writer, writer.channel.eventLoop)
        _ = writer.channel.setOption(.tcpOption(.init(rawValue: TCP_NOTSENT_LOWAT)), value: Self.unsentBytesMax)
    }

    static func == (left: StreamSink, right: StreamSink) -> Bool { left === right }
    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

    // MARK: The stream's task

    var isEnded: Bool { hasEnded.load(ordering: .acquiring) }

    /// Nothing is written from here on, because the connection may already carry another response.
    func end() {
        hasEnded.store(true, ordering: .releasing)
        wake()
    }

    /// Returns after the next `wake`, or at once if one has come since the last wait.
    func wait() async {
        await withUnsafeContinuation { waiter in
            let isWoken = state.withLock { state in
                if !state.isWoken { state.waiter = waiter }
                return exchange(&state.isWoken, with: false)
            }
            if isWoken { waiter.resume() }
        }
    }

    func wake() {
        state.withLock { state in
            state.isWoken = state.waiter == nil
            return state.waiter.take()
        }?.resume()
    }

    /// Returns when the socket has taken all that was written.
    func drain() async throws { try await writer.channel.writeAndFlush(ByteBuffer()).get() }

    /// Returns after the event loop has looked at its sockets.
    func yieldLoop() async { try? await loop.scheduleTask(in: Self.yieldTime) {}.futureResult.get() }

    /// The bytes of the connection that the client's host has taken. Only the event loop may ask.
    var acknowledgedBytes: UInt64 {
        var info = [UInt64](repeating: 0, count: Self.acknowledgedIndex + 1)
        var length = socklen_t(info.count * MemoryLayout<UInt64>.size)
        _ = try? writer.channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            getsockopt($0, Int32(IPPROTO_TCP), TCP_INFO, &info, &length)
        }
        return info[Self.acknowledgedIndex]
    }

    // MARK: Writing

    /// Writes chunks to connections, and returns those that have not taken theirs whole. Each event loop is woken once.
    static func write(_ writes: [(sink: StreamSink, chunk: StreamChunk)]) async -> [StreamSink] {
        if writes.count <= writesAtOnce, writes.allSatisfy({ $0.sink.loop.inEventLoop }) {
            return writes.filter { !$0.sink.write($0.chunk) }.map(\.sink)
        }
        let results = Dictionary(grouping: writes) { ObjectIdentifier($0.sink.loop) }.values.map { writes in
            let loop = writes[0].sink.loop
            return loop.flatSubmit { write(writes[...], on: loop) }
        }
        var blocked: [StreamSink] = []
        for result in results { blocked += (try? await result.get()) ?? [] }
        return blocked
    }

    private static func write(_ writes: ArraySlice<(sink: StreamSink, chunk: StreamChunk)>, on loop: any EventLoop)
        -> EventLoopFuture<[StreamSink]>
    {
        let blocked = writes.prefix(writesAtOnce).filter { !$0.sink.write($0.chunk) }.map(\.sink)
        let rest = writes.dropFirst(writesAtOnce)
        guard !rest.isEmpty else { return loop.makeSucceededFuture(blocked) }
        return loop.flatScheduleTask(in: yieldTime) { write(rest, on: loop) }.futureResult.map { blocked + $0 }
    }

    /// Returns whether the socket has taken all bytes.
    private func write(_ chunk: StreamChunk) -> Bool {
        guard !isEnded, !writer.framing.omitsBody else { return true }
        var rest = chunk.buffer(for: writer.framing)
        // The channel's pipeline and queue would add a quarter to the cost. Only its event loop closes the socket.
        if let socket = findIdleSocket() {
            let sent = rest.withUnsafeReadableBytes { send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            guard sent < rest.readableBytes else { return true }
            rest.moveReaderIndex(forwardBy: max(0, sent))
        }
        writer.channel.writeAndFlush(rest, promise: nil)
        idleSocket = nil
        return isIdle
    }

    private var isIdle: Bool { (try? writer.channel.syncOptions?.getOption(.bufferedWritableBytes)) == 0 }

    private func findIdleSocket() -> NIOBSDSocket.Handle? {
        guard writer.isPlain, writer.channel.isActive else { return nil }
        if idleSocket == nil, isIdle {
            idleSocket = try? writer.channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
                of: NIOBSDSocket.Handle.self
            ) { $0 }
        }
        return idleSocket
    }
}
