import HTTPTypes
import NIOCore
import NIOHTTP1
import Testing

@testable import Gateway

extension RequestHead {
    /// The head of an HTTP/1.1 request to the host `a`.
    init(_ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders = [:]) throws {
        let authenticator = Authenticator(
            adminToken: nil, accounts: AccountDirectory(configured: [], maxAgeMs: 0, nowMs: { 0 }) { Accounts() },
            tokens: TokenService(lifetimeSeconds: 1, rememberedMax: 1, maxAgeMs: 0, store: SessionsInMemory()))
        var parsed = HTTPRequestHead(version: .http1_1, method: method, uri: target, headers: headers)
        parsed.headers.add(name: "Host", value: "a")
        try self.init(parsed, authenticator: authenticator, peer: ConnectionPeer(from: nil, to: nil))
    }
}

/// The connection's state machine on virtual time.
struct ConnectionStateTests {
    private let limits = GatewayLimits()

    private func connection(_ parts: RequestPart...) -> HTTPConnection {
        var connection = HTTPConnection(limits: limits, nowMs: 0)
        for part in parts { connection.receive(part) }
        return connection
    }

    private func get(_ target: String) throws -> RequestPart { .head(try RequestHead(.GET, target)) }

    private func put(bytes: Int) throws -> RequestPart {
        .head(try RequestHead(.PUT, "/put", ["Content-Length": "\(bytes)"]))
    }

    @Test func pipelinedRequestsWaitForTheResponseAndForTheClientToRead() throws {
        var connection = connection(try get("/a"), .end, try get("/b"), .end)
        #expect(connection.actions() == ["admit /a"])
        #expect(connection.admit(readsBody: false) == "handle")
        #expect(connection.actions().isEmpty && !connection.wantsInput && connection.deadlineMs == nil)
        #expect(connection.respond() == .persists)
        #expect(connection.actions(isWritable: false).isEmpty && !connection.wantsInput)
        #expect(connection.actions() == ["admit /b"])
        #expect(connection.admit(readsBody: false) == "handle")
        #expect(connection.wantsInput)
    }

    @Test func aClientThatNeverReadsIsClosedWhenIdle() throws {
        var connection = connection(try get("/a"), .end)
        #expect(connection.actions(atMs: limits.idleMs - 1, isWritable: false).isEmpty)
        #expect(connection.actions(atMs: limits.idleMs, isWritable: false) == ["close"])
    }

    @Test func eachByteOfAHeadDoesNotExtendItsDeadline() {
        var connection = connection(.partialHead)
        #expect(connection.actions().isEmpty)
        connection.receive(.partialHead)
        #expect(connection.actions(atMs: limits.headMs - 1).isEmpty)
        #expect(connection.actions(atMs: limits.headMs) == ["refuse request_too_slow"])
        #expect(connection.respond() == .ends)
    }

    @Test func aLongUnwantedBodyEndsTheConnectionInTwoSteps() throws {
        var connection = connection(try put(bytes: limits.unreadBytesMax + 1))
        #expect(connection.actions() == ["admit /put"])
        #expect(connection.respond() == .ends)
        #expect(connection.actions() == ["flush"])
        #expect(connection.flushed(nowMs: 7)?.name == "closeOutput")
        connection.receive(.body(ByteBuffer(string: "late")))
        #expect(connection.wantsInput)
        #expect(connection.actions(atMs: limits.lingerMs + 6).isEmpty)
        #expect(connection.actions(atMs: limits.lingerMs + 7) == ["close"])
    }

    @Test func aShortUnwantedBodyHasADeadline() throws {
        var connection = connection(try put(bytes: 3))
        #expect(connection.actions() == ["admit /put"])
        #expect(connection.respond() == .persists)
        #expect(connection.actions(atMs: limits.bodyMs) == ["abandon request_too_slow", "flush"])
    }

    /// The response releases the request's place among those in flight.
    @Test func aRequestWhoseSocketClosesStillGetsAResponse() throws {
        var connection = connection(try put(bytes: 3), .body(ByteBuffer(string: "abc")), .end, try get("/b"), .end)
        #expect(connection.actions() == ["admit /put"])
        connection.disconnect()
        #expect(connection.admit(readsBody: true) == nil)
        #expect(connection.actions() == ["refuse incomplete_body"])
        #expect(connection.respond() == .ends)
        #expect(connection.actions() == ["flush"])
        #expect(connection.flushed(nowMs: 0)?.name == "close")
    }

    @Test func aStreamIsCancelledOnceWhenItsClientLeaves() throws {
        var connection = connection(try get("/watch"), .end)
        #expect(connection.actions() == ["admit /watch"])
        _ = connection.beginResponse(isStream: true, isLast: false)
        #expect(connection.actions(atMs: 10 * limits.idleMs).isEmpty)
        connection.closeInput()
        #expect(connection.actions() == ["cancelStream"])
        connection.endResponse(isComplete: true, nowMs: 0)
        #expect(connection.actions() == ["flush"])
    }

    @Test func drainingWaitsOnlyForARequestInFlight() throws {
        var (idle, busy) = (connection(), connection(try get("/a"), .end))
        #expect(busy.actions() == ["admit /a"])
        idle.drain()
        busy.drain()
        #expect(idle.actions() == ["flush"])
        #expect(idle.flushed(nowMs: 0)?.name == "close")
        #expect(busy.actions().isEmpty)
        #expect(busy.respond() == .ends)
    }
}

extension HTTPConnection {
    fileprivate enum Outcome { case persists, ends }

    /// All actions that are due.
    fileprivate mutating func actions(atMs: UInt64 = 0, isWritable: Bool = true) -> [String] {
        var names: [String] = []
        while let action = nextAction(nowMs: atMs, isWritable: isWritable) { names.append(action.name) }
        return names
    }

    fileprivate mutating func admit(readsBody: Bool) -> String? { admitted(readsBody: readsBody, nowMs: 0)?.name }

    fileprivate mutating func respond() -> Outcome {
        let framing = beginResponse(isStream: false, isLast: false)
        endResponse(isComplete: true, nowMs: 0)
        return framing.isLast ? .ends : .persists
    }
}

extension HTTPConnection.Action {
    fileprivate var name: String {
        switch self {
        case .admit(let head): "admit \(head.target)"
        case .refuse(let problem): "refuse \(problem.code)"
        case .abandon(let problem): "abandon \(problem.code)"
        default: "\(self)"
        }
    }
}
