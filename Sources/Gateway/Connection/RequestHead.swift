import HTTPTypes
import NIOHTTP1

/// The head of a request.
struct RequestHead: Sendable {
    /// The path and the query, still percent-encoded.
    let target: String
    let headers: RequestHeaders
}

extension RequestHead {
    /// Reduces the forms of a target (RFC 9112, section 3.2) to a path. Throws what ``RequestHeaders`` throws.
    init(_ head: HTTPRequestHead, authenticator: Authenticator, peer: ConnectionPeer) throws(Problem) {
        guard !head.uri.hasPrefix("*") || (head.uri == "*" && head.method == .OPTIONS) else {
            throw .notHTTP("its target must begin with a slash, found \(head.uri.prefix(100))")
        }
        var authority: Substring?
        if !head.uri.hasPrefix("/"), let scheme = head.uri.firstRange(of: "://") {
            let named = head.uri[scheme.upperBound...].prefix { $0 != "/" && $0 != "?" }
            let rest = head.uri[named.endIndex...]
            authority = named
            target = rest.hasPrefix("/") ? String(rest) : "/\(rest)"
        } else {
            target = head.method == .CONNECT ? "/" : head.uri
        }
        headers = try RequestHeaders(head, authority: authority, authenticator: authenticator, peer: peer)
    }
}

/// Everything in a request's head except its target, with the facts that follow from the text alone. Requests that repeat their headers
/// share one instance, so nothing here may depend on the time or on a setting that a reload changes.
final class RequestHeaders: Sendable {
    let method: HTTPRequest.Method
    /// The `Host` header, else the host in the target; empty without either.
    let host: String
    /// All other headers.
    let fields: HTTPFields
    /// Whether the client speaks HTTP/1.0, which has no chunks and no `100 Continue`.
    let isHTTP10: Bool
    /// Whether another request may follow on the connection (RFC 9112, section 9.3).
    let persists: Bool
    /// Whether the client waits for `100 Continue` before it sends the body.
    let awaitsContinue: Bool
    /// The declared length of the body; nil for a chunked one.
    let bodyBytes: Int?
    /// Why the body cannot be JSON; nil if it can.
    let bodyProblem: Problem?
    let idempotencyKey: String?
    /// The `If-Match` header of a `GET` or `HEAD`.
    let readCondition: ReadCondition?
    /// The kind of credential; nil if only a lookup can verify it.
    let shown: Authenticator.Shown?
    /// See ``Forwarding/isLocal(_:)``.
    let isLocal: Bool
    /// The connection's peer, and that of a balancer in front.
    private let peers: [ConnectionPeer]

    /// Throws for a head whose host or end a proxy could read differently (RFC 9112, sections 3.2 and 6.1).
    /// - Parameter authority: the host in the target, if it has one.
    fileprivate init(_ head: HTTPRequestHead, authority: Substring?, authenticator: Authenticator, peer: ConnectionPeer)
        throws(Problem)
    {
        guard let method = HTTPRequest.Method(head.method.rawValue) else { throw .notHTTP("its method is no token") }
        var fields = HTTPFields()
        fields.reserveCapacity(head.headers.count)
        var (host, hosts) = (String(authority ?? ""), 0)
        for (name, value) in head.headers {
            guard let name = HTTPField.Name(name) else { throw .notHTTP("the name of a header is no token") }
            let field = HTTPField(name: name, value: value)
            if name.canonicalName == "host" { (host, hosts) = (field.value, hosts + 1) } else { fields.append(field) }
        }
        let isHTTP10 = head.version.minor == 0
        let encoding = fields.value(of: .transferEncoding)
        guard hosts == 1 || (hosts == 0 && isHTTP10) else {
            throw .notHTTP("HTTP/1.1 needs exactly one Host header, found \(hosts)")
        }
        if let authority, authority.lowercased() != host.lowercased() {
            throw .notHTTP("its target is at \(authority.prefix(100)), and its Host header says \(host.prefix(100))")
        }
        if let encoding { try Self.check(encoding: encoding, isHTTP10: isHTTP10) }

        let options = fields.value(of: .connection)?.split(separator: ",").map { $0.trimmingSpaces.lowercased() } ?? []
        // The parser takes the bytes after an offer of another protocol for that protocol.
        let offersUpgrade = method == .connect || (options.contains("upgrade") && fields.contains(.upgrade))
        self.method = method
        self.host = host
        self.fields = fields
        self.isHTTP10 = isHTTP10
        persists = !options.contains("close") && !offersUpgrade && (!isHTTP10 || options.contains("keep-alive"))
        awaitsContinue = !isHTTP10 && fields.value(of: .expect)?.lowercased() == "100-continue"
        // The parser has checked the digits, so a length that is no `Int` is too large for one.
        bodyBytes = encoding == nil ? fields.value(of: .contentLength).map { Int($0) ?? .max } ?? 0 : nil
        bodyProblem = JSONBody.problem(with: fields)
        idempotencyKey = fields.value(of: .idempotencyKey)
        readCondition = ReadCondition(method, fields)
        shown = authenticator.shown(in: fields)
        isLocal = Forwarding.isLocal(fields)
        peers = [peer] + (ConnectionPeer.forwarded(by: fields).map { [$0] } ?? [])
    }

    var acceptsEventStream: Bool { fields.value(of: .accept)?.lowercased().contains("text/event-stream") == true }

    /// See ``ConnectionPeer/isOwnUser``.
    var isOfOwnUser: Bool { peers.allSatisfy(\.isOwnUser) }

    /// Whether the client promises that no other attempt with its `Idempotency-Key` is on its way, and that none follows a response.
    var isSoleAttempt: Bool { fields.value(of: .idempotencyScope) == "retries" }

    private static func check(encoding: String, isHTTP10: Bool) throws(Problem) {
        guard !isHTTP10 else { throw .notHTTP("HTTP/1.0 has no Transfer-Encoding") }
        guard encoding.lowercased() == "chunked" else {
            throw Problem(
                .notImplemented, "unsupported_encoding", "The transfer encoding is not supported",
                "expected chunked, found \(encoding.prefix(40))")
        }
    }
}
