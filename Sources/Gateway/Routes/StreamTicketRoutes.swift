import HTTPTypes
import JSON
import Wire

/// Issues a ``StreamTicket`` for any stream of the gateway or of an application.
struct StreamTicketRoutes {
    /// A URL ends up in logs and histories, so its ticket lasts a day at most.
    fileprivate static let lifetimeMs: ClosedRange<UInt64> = 1_000...86_400_000
    fileprivate static let lifetimeMsDefault: UInt64 = 3_600_000
    /// Room for the longest key with every byte escaped.
    fileprivate static let pathBytesMax = 4_096

    private let authenticator: Authenticator
    private let streams: RouteTable

    init(authenticator: Authenticator, among routes: [Route]) {
        self.authenticator = authenticator
        streams = RouteTable(routes.filter(\.takesTicket))
    }

    var routes: [Route] { [Route(.post, "/stream-tickets", .client, .createStreamTicket, touches: .ofStream, issue)] }

    private func issue(_ call: Call) async throws -> Response {
        let body = try call.fields()
        let path = body["path"].text
        let ticket = try await authenticator.issueTicket(
            for: target(path, of: call), to: call,
            lifetimeMs: body.given("ttl_sec")?.durationMs ?? Self.lifetimeMsDefault)
        return Response.object {
            $0.member("url", "\(path)\(path.contains("?") ? "&" : "?")\(StreamTicket.parameter)=\(ticket.text)")
            $0.member("expires_at", Timestamp.rfc3339(milliseconds: ticket.expiresMs))
        }
    }

    /// Applies the stream's admission checks now, because an `EventSource` does not reveal why it was refused.
    private func target(_ text: String, of call: Call) throws(Problem) -> StreamTicket.Target {
        func invalid(_ detail: String) -> Problem { .invalidBody([FieldError(field: "path", detail: detail)]) }
        let path = text.prefix { $0 != "?" }
        guard text.utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "#") }),
            let query = try? Query(text[path.endIndex...].dropFirst())
        else { throw invalid("spaces, #, % and characters outside ASCII must be percent-encoded") }
        guard path.hasPrefix("/"), case .found(let route, let parameters) = streams.match(.get, path) else {
            throw invalid("expected the path of a stream that needs a token, such as /watch?prefix=a/")
        }
        guard query[StreamTicket.parameter] == nil else { throw invalid("has a ticket already") }
        try route.check(query)
        let identity = try Caller(credential: .identity(call.identity), isTrusted: false).identity(for: route)
        if let grants = identity.grants {
            let opening = Call(
                head: call.head, parameters: parameters, query: query, identity: identity, record: call.record,
                channel: call.channel)
            try (route.resources ?? .closed).authorizeHead(of: opening, grants)
        }
        return StreamTicket.Target(path: path, query: query)
    }
}

extension Operation {
    fileprivate static let createStreamTicket = Operation(
        "createStreamTicket", .service, "Returns a URL that opens one stream without a token.",
        details:
            "Use it for a browser's `EventSource`, which cannot send headers. The URL works repeatedly and at any gateway, with the rights that this client has at the time. Only `last_event_id` may be added to it. The stream ends when the ticket expires or the client's token is revoked.",
        body: Schema.closed([
            .required(
                "path", .text(1...StreamTicketRoutes.pathBytesMax), "The stream's path and query, percent-encoded."),
            .optional(
                "ttl_sec", .seconds(msRange: StreamTicketRoutes.lifetimeMs),
                "The ticket's lifetime. Default: \(StreamTicketRoutes.lifetimeMsDefault / 1_000)."),
        ]).example(#"{"path":"/watch?prefix=config/"}"#), idempotencyKey: .ignored,
        answers: [
            .json(
                .object([
                    .required("url", .text, "The path with its ticket, relative to the gateway."),
                    .required("expires_at", .moment),
                ]))
        ])
}

extension Operation.Parameter {
    static let ticket = query(StreamTicket.parameter, .text, "Replaces the token. See `POST /stream-tickets`.")
}
