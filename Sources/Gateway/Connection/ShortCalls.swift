import HTTPTypes
import NIOCore
import NIOHTTP1
import WireTransport

/// The calls that connections answer without a task, see ``Pipeline/respondShortly(to:_:by:_:)``.
struct ShortCalls: Sendable {
    /// What never changes of the pipeline is taken from the first one.
    private let pipeline: Pipeline
    private let current: CurrentPipeline
    private let bodyBytesMax: Int
    /// What the paths of such calls begin with, by method.
    private let prefixes: [(method: HTTPMethod, path: [UInt8])]
    /// Answers that other threads have for each event loop.
    private let inboxes: [ObjectIdentifier: LoopInbox<@Sendable () -> Void>]

    init(_ current: CurrentPipeline, loops: any EventLoopGroup) {
        self.current = current
        pipeline = current.value
        bodyBytesMax = pipeline.configuration.limits.quickBodyBytesMax
        prefixes = pipeline.routes.short.compactMap { route in
            let method: HTTPMethod? = route.method == .get ? .GET : route.method == .put ? .PUT : nil
            return method.map { ($0, Array(route.path.utf8.prefix { $0 != UInt8(ascii: "{") })) }
        }
        inboxes = Dictionary(
            uniqueKeysWithValues: loops.makeIterator().map { (ObjectIdentifier($0), LoopInbox()) })
    }

    /// Whether a request may be one of them, by its head. Its body is short, and comes without being asked for.
    func take(_ head: HTTPRequestHead, _ framing: RequestFraming) -> Bool {
        let path = head.uri.utf8
        guard prefixes.contains(where: { $0.method == head.method && path.starts(with: $0.path) }) else { return false }
        guard !framing.isEncoded, framing.expectation == nil else { return false }
        guard let length = framing.length else { return true }
        return Int(length).map { $0 <= bodyBytesMax } ?? false
    }

    /// A request as the routes see it; nil for one that has no such form, whose caller is not known without asking, or whose
    /// `Idempotency-Key` must be claimed first.
    func request(_ head: HTTPRequestHead) -> ShortRequest? {
        guard let request = HTTPRequest(head), !request.headerFields.contains(.idempotencyKey) else { return nil }
        return pipeline.authenticator.shown(in: request.headerFields).map { ShortRequest(request, showing: $0) }
    }

    /// Answers a request that is all there; `done` gets the answer once, on the event loop of `channel`, without the headers that all
    /// answers have alike. False for one that needs a task: nothing has been done then.
    func answer(
        _ request: ShortRequest, _ body: ByteBuffer?, by channel: any Channel,
        _ done: @escaping @Sendable (BufferedResponse) -> Void
    ) -> Bool {
        let loop = channel.eventLoop
        guard let inbox = inboxes[ObjectIdentifier(loop)] else { return false }
        return current.value.respondShortly(to: request, body, by: channel) { response in
            if loop.inEventLoop { return done(response) }
            if inbox.add({ done(response) }) { loop.execute { for answer in inbox.takeAll() { answer() } } }
        }
    }

    /// The head of an answer.
    func head(of response: BufferedResponse) -> HTTPResponseHead {
        var headers = (response.headers + pipeline.commonHeaders.fields).map { ($0.name.rawName, $0.value) }
        if let length = response.length { headers.append(("Content-Length", String(length))) }
        return HTTPResponseHead(
            version: .http1_1, status: HTTPResponseStatus(statusCode: response.status.code),
            headers: HTTPHeaders(headers))
    }

    /// A whole answer in HTTP/1.1 (RFC 9112).
    /// - Parameter isLast: whether the connection ends with it.
    func bytes(of response: BufferedResponse, isLast: Bool, for channel: any Channel) -> ByteBuffer {
        // Buffers have a power of two: with a short body it all goes into 1 KiB.
        var bytes = channel.allocator.buffer(capacity: 768 + response.body.count)
        bytes.writeString("HTTP/1.1 \(response.status.code) \(response.status.reasonPhrase)\r\n")
        bytes.writeBytes(pipeline.commonHeaders.text)
        for field in response.headers where field.name != .connection {
            bytes.writeString(field.name.rawName)
            bytes.writeStaticString(": ")
            bytes.writeString(field.value)
            bytes.writeStaticString("\r\n")
        }
        if isLast { bytes.writeStaticString("Connection: close\r\n") }
        if let length = response.length { bytes.writeString("Content-Length: \(length)\r\n") }
        bytes.writeStaticString("\r\n")
        bytes.writeBytes(response.body)
        return bytes
    }
}

extension BufferedResponse {
    /// What the answer says of its body's length; nil for those that have none by their status (RFC 9110, section 8.6).
    fileprivate var length: Int? { status == .noContent || status == .notModified ? nil : body.count }
}

extension HTTPRequest {
    /// A request as the routes see it; nil for one that has no such form.
    fileprivate init?(_ head: HTTPRequestHead) {
        guard let method = Method(head.method.rawValue) else { return nil }
        var fields = HTTPFields()
        fields.reserveCapacity(head.headers.count)
        var host: String?
        for (name, value) in head.headers {
            guard let name = HTTPField.Name(name) else { return nil }
            if name.canonicalName == "host" { host = value } else { fields.append(HTTPField(name: name, value: value)) }
        }
        self.init(method: method, scheme: "http", authority: host, path: head.uri, headerFields: fields)
    }
}
