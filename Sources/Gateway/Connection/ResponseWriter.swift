import HTTPTypes
import NIOCore
import NIOHTTP1
import Wire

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
    /// Whether the channel passes its bytes to the socket as they are, without TLS.
    var isPlain = false
    /// It is checked before each part of a stream.
    var access: StreamAccess?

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
    /// - Parameter spare: the buffer of the connection's previous short response, whose storage is free once that is sent.
    func write(_ response: Response, commonHeaders: [UInt8], reusing spare: inout ByteBuffer?) {
        let status = HTTPResponseStatus(statusCode: response.status.code)
        var count =
            Self.fixedBytesMax + commonHeaders.count + (response.stamp?.requestID.utf8.count ?? 0) + response.body.count
        if case .fields(let fields) = response.head {
            for field in fields { count += field.name.rawName.utf8.count + field.value.utf8.count + 4 }
        }
        var bytes = spare.take() ?? ByteBuffer()
        bytes.clear(minimumCapacity: count)
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { room in
            var out = ByteCursor(room)
            out.literal(framing.isHTTP10 ? "HTTP/1.0 " : "HTTP/1.1 ")
            out.utf8(response.status.code == 200 ? "200 OK\r\n" : "\(status.code) \(status.reasonPhrase)\r\n")
            out.raw(commonHeaders)
            out.headers(of: response)
            if framing.isLast {
                out.literal("Connection: close\r\n")
            } else if framing.isHTTP10 {
                out.literal("Connection: keep-alive\r\n")
            }
            if response.stream != nil {
                if !framing.isHTTP10 { out.literal("Transfer-Encoding: chunked\r\n") }
            } else if status.mayHaveResponseBody {
                out.header("Content-Length", String(response.body.count))
            }
            out.literal("\r\n")
            if status.mayHaveResponseBody, !framing.omitsBody { out.raw(response.body) }
            return out.bytes.count
        }
        if bytes.capacity <= Self.spareBytesMax, response.stream == nil { spare = bytes }
        guard let memory = response.memory else { return channel.writeAndFlush(bytes, promise: nil) }
        channel.writeAndFlush(bytes).whenComplete { _ in memory.release() }
    }

    /// The status line and all headers of a bounded length take 393 bytes at most.
    private static let fixedBytesMax = 400
    private static let spareBytesMax = 2 << 10

    // MARK: Streams

    /// Runs the body of a stream and marks its end. Returns false if it failed for another reason than being cancelled.
    func stream(_ body: Response.Stream) async -> Bool {
        do { try await body(self) } catch { guard Task.isCancelled else { return false } }
        if !framing.isHTTP10, !framing.omitsBody {
            channel.writeAndFlush(ByteBuffer(staticString: "0\r\n\r\n"), promise: nil)
        }
        return true
    }

    /// Sends the next part of a stream. Suspends while the client has not read earlier parts.
    func send(_ bytes: [UInt8]) async throws {
        guard !bytes.isEmpty, !framing.omitsBody else { return }
        try await access?.check()
        guard channel.isActive else { throw ChannelError.ioOnClosedChannel }
        channel.write(StreamChunk(bytes).buffer(for: framing), promise: nil)
        // Below the channel's high watermark nothing has to wait, which saves a promise for each part.
        guard channel.isWritable else { return try await channel.writeAndFlush(ByteBuffer()).get() }
        channel.flush()
    }
}

extension ByteCursor {
    fileprivate mutating func header(_ name: String, _ value: String) {
        utf8(name)
        literal(": ")
        utf8(value)
        literal("\r\n")
    }

    fileprivate mutating func headers(of response: borrowing Response) {
        switch response.head {
        case .fields(let fields): for field in fields { header(field.name.rawName, field.value) }
        case .json(let version):
            if let version {
                literal("ETag: \"")
                hex(version.time.rawValue)
                hex(version.node.rawValue)
                literal("\"\r\n")
            }
            literal("Content-Type: application/json\r\nCache-Control: no-store\r\n")
        }
        guard let stamp = response.stamp else { return }
        header("Date", stamp.date)
        header("X-Request-Id", stamp.requestID)
        if let time = stamp.time {
            literal("Stormo-Time: ")
            hex(time.rawValue)
            // The packages of 0.8.0 make named ids only after this header.
            literal("\r\nStormo-Write-Ids: w2\r\n")
        }
        literal("Traceparent: ")
        stamp.trace.writeTraceparent(to: &self)
        literal("\r\n")
    }
}
