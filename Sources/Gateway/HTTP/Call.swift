import Claims
package import HTTPTypes
package import JSON
package import Logging
import NIOCore
import Synchronization
import Wire
import WireTransport

/// A request that has passed all checks of its route.
package struct Call: Sendable {
    /// What has admitted a call, and can check its credentials again.
    enum Admitter: Sendable {
        case route(Pipeline)
        case sqs(SQSExchange)
    }

    /// A response within so many milliseconds of the admission needs no second check, as a revocation may take five seconds.
    private static let admissionMs: UInt64 = 1_000

    /// What does not change after admission. It is shared, so that a copy of a call retains one object instead of thirty.
    final class Admitted: Sendable {
        let head: RequestHead
        let parameters: [(name: String, value: String)]
        let query: Query
        let identity: Identity
        let record: RequestRecord
        let channel: any Channel
        let admitter: Admitter?
        let mayBeRevoked: Bool
        let atMs = SystemClock.monotonicMs
        /// See ``Call/waiting(atMostMs:_:)``.
        let waitedUs = Atomic<UInt64>(0)

        init(
            _ head: RequestHead, _ parameters: [(name: String, value: String)], _ query: Query, _ identity: Identity,
            _ record: RequestRecord, _ channel: any Channel, _ admitter: Admitter?, mayBeRevoked: Bool
        ) {
            (self.admitter, self.mayBeRevoked) = (admitter, mayBeRevoked)
            (self.head, self.parameters, self.query) = (head, parameters, query)
            (self.identity, self.record, self.channel) = (identity, record, channel)
        }
    }

    let admitted: Admitted

    init(
        head: RequestHead, parameters: [(name: String, value: String)], query: Query, identity: Identity,
        record: RequestRecord, channel: any Channel, admitter: Admitter? = nil, mayBeRevoked: Bool = false
    ) {
        admitted = Admitted(head, parameters, query, identity, record, channel, admitter, mayBeRevoked: mayBeRevoked)
    }

    var head: RequestHead { admitted.head }
    /// Parameters of the path, decoded.
    package var parameters: [(name: String, value: String)] { admitted.parameters }
    /// Parameters of the query.
    package var query: Query { admitted.query }
    /// The bytes of the body, for routes that take one.
    package internal(set) var body: [UInt8] = []
    /// The body as it was parsed, null for other routes.
    package internal(set) var json = JSONValue.null
    /// The body, if it was validated before the handler was called.
    var acceptedBody: BodyValue?
    /// Who asks.
    package var identity: Identity { admitted.identity }
    /// How the request is named, traced and logged.
    var record: RequestRecord { admitted.record }
    /// The connection.
    var channel: any Channel { admitted.channel }
    /// A number that all attempts at one request with an `Idempotency-Key` have, and no other request; nil without a key.
    package var idempotencyNumber: UInt64?
    /// Nil unless an earlier attempt at such a request may have acted.
    var resumption: Resumption?

    /// Nil for a request without a write id.
    var attempt: WriteAttempt?

    /// Whether an earlier attempt at this request may have acted.
    package var isResumed: Bool { resumption != nil }

    /// Whether no other attempt at this request is on its way, and none follows its response. The gateway may then respond first.
    var isSoleAttempt: Bool {
        switch attempt {
        case nil: head.headers.isSoleAttempt
        case .first?: true
        case .retry?, .recall?: false
        }
    }

    /// Runs a wait that the client has asked for. Up to `atMostMs` of its time do not make the request slow.
    func waiting<Value>(atMostMs: Int, _ body: () async throws -> Value) async rethrows -> Value {
        let startNs = SystemClock.monotonicNs
        defer {
            let us = (SystemClock.monotonicNs - startNs) / 1_000
            admitted.waitedUs.add(us / 1_000 < UInt64(atMostMs) ? us : UInt64(atMostMs) * 1_000, ordering: .relaxed)
        }
        return try await body()
    }

    /// Whether this gateway cannot check the client's account. An `EventSource` would give up at a 503, so its stream is admitted
    /// all the same, and gets nothing but a deferral.
    var mayBeRevoked: Bool { admitted.mayBeRevoked }

    /// Throws if the client has lost its rights. A handler that has waited must call it before it responds.
    package func authorizeAgain() async throws {
        guard SystemClock.monotonicMs > admitted.atMs + Self.admissionMs else { return }
        switch (admitted.admitter, record.route) {
        case (.route(let pipeline)?, let route?):
            try await pipeline.authorizeAgain(head.headers, nil, for: route, grants: identity.grants)
        case (.sqs(let exchange)?, _): try await exchange.authorizeAgain(identity)
        default: break
        }
    }

    /// See ``Pipeline/mayGet(_:beside:)``.
    func mayGet(_ path: Substring) async -> Bool {
        guard case .route(let pipeline)? = admitted.admitter else { return false }
        return await pipeline.mayGet(path, beside: self)
    }

    /// What the route says that it takes.
    var operation: Operation? { record.route?.operation }

    /// Logs with the request's id.
    package var logger: Logger { record.logger }

    /// See ``RequestRecord/network(by:)``.
    var network: String { record.network(by: channel) }

    /// A parameter of the path, which the route's pattern has.
    package func parameter(_ name: String) -> String {
        guard let value = parameters.first(where: { $0.name == name })?.value else {
            preconditionFailure("no parameter \(name) in the pattern of \(record.path)")
        }
        return value
    }

    /// A header's text; that of several lines as one list.
    package func header(_ name: HTTPField.Name) -> String? { head.headers.fields.value(of: name) }

    /// Whether the client asks for an event stream as an `EventSource` does, which gives up for good at an error status.
    var acceptsEventStream: Bool { head.headers.acceptsEventStream }

    /// Behind which event a stream goes on: as browsers say it when they connect again, or as programs say it that cannot set
    /// headers. Nil from the present on.
    package var lastEventID: String? {
        [header(.lastEventID), query["last_event_id"]].lazy.compactMap(\.self).first { !$0.isEmpty }
    }
}
