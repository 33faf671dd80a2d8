import HTTPTypes
import NIOCore

/// The rules of one HTTP/1 connection (RFC 9112, section 9), without I/O. It serves one request at a time: the parts of later requests
/// wait in a queue, and nothing is read while they do.
struct HTTPConnection {
    enum Action {
        /// Check this head, then call `admitted` or `beginResponse`.
        case admit(RequestHead)
        /// Send `100 Continue`.
        case askForBody
        /// Add this to the body of the request.
        case collect(ByteBuffer)
        /// Run the route's handler, then call `beginResponse`.
        case handle
        /// The request is malformed or too slow: respond with this problem.
        indirect case refuse(Problem)
        /// The same for a request that has its response already: count it.
        indirect case abandon(Problem)
        /// The client has left: end its stream, then call `endResponse`.
        case cancelStream
        /// Call `flushed` once all written bytes have left.
        case flush
        case closeOutput
        case close
    }

    private enum State: Equatable {
        case idle
        case receivingHead
        case admitting
        case receivingBody
        case handling
        case responding(isLast: Bool)
        case cancellingStream
        /// The response has ended before its request.
        case skippingBody
        /// The last response has ended; `flushing` follows.
        case ending
        case flushing(lingers: Bool)
        /// The output is closed, and input is dropped until the client closes. Closing first would reset the connection, and a client
        /// that is still sending would lose its response (RFC 9112, section 9.6).
        case lingering
        case closed
    }

    /// The part of the present request's body that has not left the queue.
    private enum Unread: Equatable {
        case nothing
        case bytes(Int)
        /// The client sends it only after `100 Continue`, and may leave it out otherwise.
        case withheld
        case unknown
    }

    private let limits: GatewayLimits
    private var state = State.idle
    private var queue = CircularBuffer<RequestPart>(initialCapacity: 4)
    /// Of the present request; nil between requests and for one without a valid head.
    private var headers: RequestHeaders?
    private var unread = Unread.nothing
    private(set) var isInputClosed = false
    private(set) var isDraining = false
    /// When the present state times out, on the clock of `nowMs`; nil while the connection waits for the gateway.
    private(set) var deadlineMs: UInt64?

    init(limits: GatewayLimits, nowMs: UInt64) {
        self.limits = limits
        deadlineMs = nowMs + limits.idleMs
    }

    /// Whether to read from the socket. This bounds the queue by one read.
    var wantsInput: Bool { queue.isEmpty }

    // MARK: Events of the channel. `nextAction` says what follows from them.

    mutating func receive(_ part: RequestPart) {
        switch state {
        case .flushing, .lingering, .closed: break
        default: if !isInputClosed { queue.append(part) }
        }
    }

    /// The client sends no more. It may still read, so the requests that it has sent are answered.
    mutating func closeInput() { isInputClosed = true }

    /// The socket is closed. The present request still runs to its end, so that it releases what it holds.
    mutating func disconnect() {
        isInputClosed = true
        queue.removeAll()
    }

    /// The gateway shuts down: the connection closes as soon as it has no request.
    mutating func drain() { isDraining = true }

    /// The next thing to do; nil if the connection has to wait.
    /// - Parameter isWritable: false while earlier responses fill the output, which holds back the next request.
    mutating func nextAction(nowMs: UInt64, isWritable: Bool) -> Action? {
        let isOverdue = deadlineMs.map { nowMs >= $0 } ?? false
        switch state {
        case .idle where !isWritable && !queue.isEmpty: return isOverdue ? close() : nil
        case .idle, .receivingHead: return nextHead(nowMs: nowMs)
        case .receivingBody: return nextOfBody(isOverdue: isOverdue)
        case .responding where isInputClosed:
            enter(.cancellingStream)
            return .cancelStream
        case .skippingBody:
            skipQueuedBody()
            if unread == .nothing {
                enter(.idle, untilMs: nowMs + limits.idleMs)
                return nextAction(nowMs: nowMs, isWritable: isWritable)
            }
            guard isOverdue || isInputClosed || !queue.isEmpty else { return nil }
            enter(.ending)
            return .abandon(isOverdue ? .tooSlow("body", withinMs: limits.bodyMs) : .incompleteBody)
        case .ending: return flush(lingers: true, nowMs: nowMs)
        case .flushing: return isOverdue ? close() : nil
        case .lingering: return isOverdue || isInputClosed ? close() : nil
        case .admitting, .handling, .responding, .cancellingStream, .closed: return nil
        }
    }

    private mutating func nextHead(nowMs: UInt64) -> Action? {
        while let part = queue.popFirst() {
            switch part {
            case .head(let head):
                headers = head.headers
                unread = head.headers.awaitsContinue ? .withheld : declaredBody
                enter(.admitting)
                return .admit(head)
            case .malformed(let problem): return refuse(problem)
            case .partialHead: if state == .idle { enter(.receivingHead, untilMs: nowMs + limits.headMs) }
            case .body, .end: preconditionFailure("a connection is idle only after the end of a request")
            }
        }
        if isInputClosed || isDraining { return flush(lingers: false, nowMs: nowMs) }
        guard let deadlineMs, nowMs >= deadlineMs else { return nil }
        return state == .idle ? close() : refuse(.tooSlow("head", withinMs: limits.headMs))
    }

    private mutating func nextOfBody(isOverdue: Bool) -> Action? {
        switch popBodyPart() {
        case .body(let buffer): return .collect(buffer)
        case .end:
            enter(.handling)
            return .handle
        default: break
        }
        if case .malformed(let problem) = queue.first { return refuse(problem) }
        if isInputClosed { return refuse(.incompleteBody) }
        if isOverdue { return refuse(.tooSlow("body", withinMs: limits.bodyMs)) }
        guard unread == .withheld else { return nil }
        unread = declaredBody
        return .askForBody
    }

    // MARK: Events of the gateway

    /// The head has passed all checks. A route that takes no body does not wait for one.
    mutating func admitted(readsBody: Bool, nowMs: UInt64) -> Action? {
        if readsBody {
            enter(.receivingBody, untilMs: nowMs + limits.bodyMs)
            return nil
        }
        skipQueuedBody()
        enter(.handling)
        return .handle
    }

    /// Decides how the response to the present request is framed, and whether the connection ends with it.
    mutating func beginResponse(isStream: Bool, isLast: Bool) -> ResponseFraming {
        skipQueuedBody()
        let isHTTP10 = headers?.isHTTP10 ?? false
        let omitsBody = headers?.method == .head
        // HTTP/1.0 has no chunks: only the end of the connection can end a stream.
        let isDelimited = !isStream || !isHTTP10 || omitsBody
        let canSkipBody =
            switch unread {
            case .nothing: true
            case .bytes(let count): count <= limits.unreadBytesMax
            case .withheld, .unknown: false
            }
        let persists = headers?.persists == true && isDelimited && canSkipBody && !isLast && !isDraining
        enter(.responding(isLast: !persists))
        return ResponseFraming(isHTTP10: isHTTP10, omitsBody: omitsBody, isLast: !persists)
    }

    /// - Parameter isComplete: false for a stream that broke off, which only closing can tell the client.
    mutating func endResponse(isComplete: Bool, nowMs: UInt64) {
        headers = nil
        guard isComplete, state == .responding(isLast: false) else { return enter(.ending) }
        enter(.skippingBody, untilMs: nowMs + limits.bodyMs)
    }

    /// All written bytes have left, or never will.
    mutating func flushed(nowMs: UInt64) -> Action? {
        guard case .flushing(let lingers) = state else { return nil }
        guard lingers, !isInputClosed else { return close() }
        enter(.lingering, untilMs: nowMs + limits.lingerMs)
        return .closeOutput
    }

    // MARK: Transitions

    private mutating func enter(_ next: State, untilMs: UInt64? = nil) {
        state = next
        deadlineMs = untilMs
    }

    private mutating func refuse(_ problem: Problem) -> Action {
        unread = .unknown
        enter(.handling)
        return .refuse(problem)
    }

    private mutating func flush(lingers: Bool, nowMs: UInt64) -> Action {
        queue.removeAll()
        enter(.flushing(lingers: lingers), untilMs: nowMs + limits.idleMs)
        return .flush
    }

    private mutating func close() -> Action {
        queue.removeAll()
        enter(.closed)
        return .close
    }

    private var declaredBody: Unread { headers?.bodyBytes.map(Unread.bytes) ?? .unknown }

    /// Removes the first part of the queue if it is a piece or the end of the present request's body.
    private mutating func popBodyPart() -> RequestPart? {
        switch queue.first {
        case .body(let buffer):
            if unread == .withheld { unread = declaredBody }
            if case .bytes(let count) = unread { unread = .bytes(count - buffer.readableBytes) }
        case .end: unread = .nothing
        default: return nil
        }
        return queue.removeFirst()
    }

    private mutating func skipQueuedBody() {
        while unread != .nothing, popBodyPart() != nil {}
    }
}

extension Problem {
    fileprivate static func tooSlow(_ part: String, withinMs: UInt64) -> Problem {
        Problem(
            .requestTimeout, "request_too_slow", "The request takes too long",
            "send its \(part) within \(withinMs / 1_000) s")
    }
}
