import HTTPTypes
import NIOCore
import NIOHTTP1

/// How a response must be written for the request that it answers.
struct ResponseFraming: Equatable {
    let isHTTP10: Bool
    /// Whether the request was `HEAD`.
    let omitsBody: Bool
    /// Whether the connection ends with this response.
    let isLast: Bool
}

/// Writes one response to a connection (RFC 9112).
struct ResponseWriter: Sendable {
    let channel: any Channel
    let framing: ResponseFraming
    /// Runs before each part of a stream, and throws to end the stream.
    var authorize: (@Sendable () async throws -> Void)?

    static func writeContinue(to channel: any Channel) {
        channel.writeAndFlush(ByteBuffer(staticString: "HTTP/1.1 100 Continue\r\n\r\n"), promise: nil)
    }

    /// The header lines that all responses of a gateway share. Its pages may load everything from it, images from `imageOrigins`,
    /// and nothing else.
    static func commonHeaders(servedBy name: String, imageOrigins: [String]) -> [UInt8] {
        let images = (["'self'", "data:"] + imageOrigins).joined(separator: " ")
        let fields: HTTPFields = [
            .servedBy: name, .xContentTypeOptions: "nosniff", .referrerPolicy: "no-referrer", .frameOptions: "DENY",
            .contentSecurityPolicy: "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src \(images); "
                + "frame-ancestors 'none'; base-uri 'none'",
        ]
        return Array(fields.map { "\($0.name.rawName): \($0.value)\r\n" }.joined().utf8)
    }

    /// Sends the head and the body in one write; of a stream, only the head. `HTTPField` has removed line breaks from the values.
    func write(_ response: Response, commonHeaders: [UInt8]) {
        let status = HTTPResponseStatus(statusCode: response.status.code)
        // Capacities are rounded up to a power of two: with a short body this is 1 KiB.
        var bytes = channel.allocator.buffer(capacity: 768 + response.body.count)
        bytes.writeStaticString(framing.isHTTP10 ? "HTTP/1.0 " : "HTTP/1.1 ")
        bytes.writeString(response.status.code == 200 ? "200 OK\r\n" : "\(status.code) \(status.reasonPhrase)\r\n")
        bytes.writeBytes(commonHeaders)
        for field in response.headers { bytes.writeHeader(field.name.rawName, field.value) }
        if let stamp = response.stamp {
            bytes.writeHeader("Date", stamp.date)
            bytes.writeHeader("X-Request-Id", stamp.requestID)
            bytes.writeHeader("Traceparent", stamp.traceparent)
        }
        if framing.isLast {
            bytes.writeHeader("Connection", "close")
        } else if framing.isHTTP10 {
            bytes.writeHeader("Connection", "keep-alive")
        }
        if response.stream != nil {
            if !framing.isHTTP10 { bytes.writeHeader("Transfer-Encoding", "chunked") }
        } else if status.mayHaveResponseBody {
            bytes.writeHeader("Content-Length", String(response.body.count))
        }
        bytes.writeStaticString("\r\n")
        if status.mayHaveResponseBody, !framing.omitsBody { bytes.writeBytes(response.body) }
        guard let memory = response.memory else { return channel.writeAndFlush(bytes, promise: nil) }
        channel.writeAndFlush(bytes).whenComplete { _ in memory.release() }
    }

    // MARK: Streams

    /// Runs the body of a stream and marks its end. Returns false if it failed for another reason than being cancelled.
    func stream(_ body: Response.Stream) async -> Bool {
        do { try await body(self) } catch { guard Task.isCancelled else { return false } }
        if !framing.isHTTP10, !framing.omitsBody {
            channel.writeAndFlush(ByteBuffer(staticString: "0\r\n\r\n"), promise: nil)
        }
        return true
    }

    func send(_ bytes: [UInt8]) async throws { try await send([ByteBuffer(bytes: bytes)]) }

    /// Sends the next part of a stream without copying it. Suspends while the client has not read earlier parts.
    func send(_ buffers: [ByteBuffer]) async throws {
        let count = buffers.reduce(0) { $0 + $1.readableBytes }
        // An empty chunk would end the stream.
        guard count > 0, !framing.omitsBody else { return }
        try await authorize?()
        guard channel.isActive else { throw ChannelError.ioOnClosedChannel }
        if !framing.isHTTP10 { channel.write(ByteBuffer(string: "\(String(count, radix: 16))\r\n"), promise: nil) }
        for buffer in buffers { channel.write(buffer, promise: nil) }
        let end = framing.isHTTP10 ? ByteBuffer() : Self.chunkEnd
        // Below the channel's high watermark nothing has to wait, which saves a promise for each part.
        guard channel.isWritable else { return try await channel.writeAndFlush(end).get() }
        channel.writeAndFlush(end, promise: nil)
    }

    private static let chunkEnd = ByteBuffer(staticString: "\r\n")
}

extension ByteBuffer {
    /// Writes a header line in one step: each write to a buffer checks its capacity and ownership anew.
    fileprivate mutating func writeHeader(_ name: String, _ value: String) {
        writeWithUnsafeMutableBytes(minimumWritableBytes: name.utf8.count + value.utf8.count + 4) { line in
            var count = 0
            func append(_ text: String) {
                var text = text
                count += text.withUTF8 {
                    UnsafeMutableRawBufferPointer(rebasing: line[count...]).copyMemory(from: UnsafeRawBufferPointer($0))
                    return $0.count
                }
            }
            append(name)
            append(": ")
            append(value)
            append("\r\n")
            return count
        }
    }
}
