import HTTPTypes
import NIOCore
import NIOHTTP1

/// One step of a request, in the order in which the client sent it.
enum RequestPart {
    /// Bytes have arrived that do not complete a head.
    case partialHead
    case head(RequestHead)
    case body(ByteBuffer)
    case end
    /// The input is not HTTP. No part follows. Indirect, to keep the other parts small.
    indirect case malformed(Problem)
}

/// Turns the bytes of a connection into parts of requests. SwiftNIO's parser reads them, except for a request that repeats the headers of
/// the last one (``RepeatedRequest``). Both give the same parts.
final class RequestDecoder: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    private enum State {
        /// The parser holds no byte of a request, so it can be skipped.
        case betweenRequests
        /// The parser may hold the beginning of a head.
        case inHead
        case inBody(RequestHead)
        /// The parser has just ended this request, and may have read on.
        case ended(RequestHead)
        /// The last request has ended, or the input is malformed. Further bytes are dropped.
        case finished
    }

    private static let headBytesMax = 80 << 10
    private static let headersMax = 1_000
    /// Framing that one byte of a body may bring: the shortest chunk takes six bytes for one.
    private static let framingBytesPerByte = 8
    /// Framing beyond that. It bounds chunk extensions, which the parser skips without a limit.
    private static let framingBytesMax = 64 << 10

    private let authenticator: Authenticator
    private let peer: ConnectionPeer
    private let emit: (RequestPart) -> Void
    private var state = State.betweenRequests
    private var repeated: RepeatedRequest?
    /// Bytes received since the head of the present request, less those that its body accounts for.
    private var framingBytes = 0

    init(authenticator: Authenticator, peer: ConnectionPeer, emit: @escaping (RequestPart) -> Void) {
        self.authenticator = authenticator
        self.peer = peer
        self.emit = emit
    }

    /// The decoder as channel handlers: the parser works only inside a pipeline, so the decoder stands on both sides of it.
    var handlers: [any ChannelHandler] {
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderListSize = Self.headBytesMax
        limits.maxHeaderFieldCount = Self.headersMax
        return [Inlet(decoder: self), ByteToMessageHandler(HTTPRequestDecoder(limitConfiguration: limits)), self]
    }

    private final class Inlet: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private let decoder: RequestDecoder

        init(decoder: RequestDecoder) { self.decoder = decoder }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            decoder.decode(unwrapInboundIn(data)) { context.fireChannelRead(data) }
        }
    }

    /// - Parameter parse: runs the parser on `bytes`, which calls `channelRead` for each part before it returns.
    private func decode(_ bytes: ByteBuffer, parse: () -> Void) {
        if case .finished = state { return }
        let beginsRequest = if case .betweenRequests = state { true } else { false }
        if beginsRequest, let (head, body) = repeated?.next(in: bytes) {
            emit(.head(head))
            if let body { emit(.body(body)) }
            return emit(.end)
        }
        framingBytes += bytes.readableBytes
        parse()
        switch state {
        case .betweenRequests, .inHead:
            state = .inHead
            emit(.partialHead)
        case .inBody where framingBytes > Self.framingBytesMax:
            fail(.notHTTP("its chunks are nearly all extension and no content"))
        case .ended(let head):
            let whole = beginsRequest ? RepeatedRequest(head, in: bytes) : nil
            repeated = whole ?? repeated
            // Had another request begun, an empty line would have ended its head.
            let isAtEnd = whole != nil || bytes.readableBytesView.suffix(4).elementsEqual("\r\n\r\n".utf8)
            state = isAtEnd ? .betweenRequests : .inHead
        case .inBody, .finished: break
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch (state, unwrapInboundIn(data)) {
        case (.finished, _): break
        case (_, .head(let parsed)):
            do {
                let head = try RequestHead(parsed, authenticator: authenticator, peer: peer)
                state = .inBody(head)
                framingBytes = 0
                emit(.head(head))
            } catch { fail(error) }
        case (_, .body(let buffer)):
            framingBytes -= Self.framingBytesPerByte * buffer.readableBytes
            emit(.body(buffer))
        case (.inBody(let head), .end):
            state = head.headers.persists ? .ended(head) : .finished
            emit(.end)
        case (_, .end): preconditionFailure("the parser ends only a request that it has begun")
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? HTTPParserError else { return context.fireErrorCaught(error) }
        switch state {
        case .finished: break
        case .inBody: fail(.incompleteBody)
        case .betweenRequests, .inHead, .ended: fail(Problem(error))
        }
    }

    private func fail(_ problem: Problem) {
        state = .finished
        emit(.malformed(problem))
    }
}

extension Problem {
    static func notHTTP(_ detail: String) -> Problem {
        Problem(.badRequest, "malformed_request", "The request is not HTTP", detail)
    }

    static let incompleteBody = Problem(
        .badRequest, "incomplete_body", "The body is incomplete", "send the request again")

    fileprivate init(_ error: HTTPParserError) {
        switch error {
        case .headerOverflow:
            self.init(
                .requestHeaderFieldsTooLarge, "headers_too_large", "The head of the request is too large",
                "send fewer or shorter headers, or a shorter path")
        case .invalidVersion:
            self.init(
                .httpVersionNotSupported, "unsupported_version", "The version of HTTP is not supported",
                "this gateway speaks HTTP/1.1 and HTTP/1.0, whose lines end with CR LF")
        default: self = .notHTTP("its head is not well formed, or says in two ways how long its body is (\(error))")
        }
    }
}
