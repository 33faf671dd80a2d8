import HTTPTypes
import Logging
import NIOCore
import Wire

/// A request from its head to its answer: how it is named, traced, logged and counted.
struct RequestRecord: Sendable {
    /// Names it in answers and logs.
    let id: String
    /// Its part in a trace.
    let trace: RequestTrace
    /// The method.
    let method: HTTPRequest.Method
    /// The path without its query, still percent-encoded.
    let path: Substring
    /// The query without its question mark; empty without one.
    let query: Substring
    /// What answers it, once that is known.
    var route: Route?
    /// What the rate limits leave its client, once they have admitted it.
    var quota: RateQuota?
    private let gatewayLogger: Logger
    private let forwarding: Forwarding?

    init(_ head: RequestHead, id: String, trustedProxies: Set<String> = [], logger: Logger) {
        self.id = id
        forwarding = trustedProxies.isEmpty ? nil : Forwarding(head.headers.fields, trusted: trustedProxies)
        trace = RequestTrace(head.headers.fields[.traceparent])
        method = head.headers.method
        let target = head.target
        let end = target.utf8.firstIndex(of: UInt8(ascii: "?"))
        path = target[..<(end ?? target.endIndex)]
        query = end.map { target[target.utf8.index(after: $0)...] } ?? ""
        gatewayLogger = logger
    }

    /// The caller's address: the peer's, or what a trusted proxy says.
    func address(by channel: any Channel) -> String {
        let peer = channel.remoteAddress?.ipAddress ?? ""
        return forwarding?.origin(behind: peer) ?? peer
    }

    /// What the caller counts as where callers are limited, see ``Forwarding/network(of:)``.
    func network(by channel: any Channel) -> String { Forwarding.network(of: address(by: channel)) }

    /// Names it in problem documents.
    var instance: String { "urn:stormo:request:\(id)" }

    /// Logs with the request's id, and with its trace when it has brought one.
    var logger: Logger {
        var logger = gatewayLogger
        logger[metadataKey: "request"] = "\(id)"
        if trace.isGiven { logger[metadataKey: "trace"] = "\(trace.context.trace)" }
        return logger
    }
}
