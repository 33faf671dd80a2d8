import HTTPTypes
import Logging
import StormoClient
import Wire

/// The steps of an ``Exchange`` that depend on the gateway's settings and shared state. A reload replaces it.
final class Pipeline: Sendable {
    private let routes: RouteTable
    let configuration: GatewayConfiguration
    private let crossOrigin: CrossOrigin
    let draining: StreamEnd
    let authenticator: Authenticator
    let metrics: GatewayMetrics
    private let requestIDs: RequestIDs
    let audit: AuditTrail?
    let rates: RateLimiter
    let logger: Logger
    /// Takes in what the gateway has to add to traces.
    private let client: StormoClient
    private let deferredAnswers: DeferredAnswers
    let ticketStreams: ClientSlots
    let openStreams: ClientSlots
    let accesses: StreamAccesses
    /// Whether calls need no token as long as the cluster has no users.
    let isOpen: Bool
    private let date = DateHeader()
    private let hosts: HostCheck
    /// See ``BodyAllowance``.
    let largeBodies: ClientSlots
    let memory: GatewayMemory
    /// See ``ResponseWriter/commonHeaders(servedBy:imageOrigins:)``.
    let commonHeaders: [UInt8]
    /// Nil unless the gateway serves SQS.
    let sqs: SQSService?

    /// - Parameter configuration: that of the services, or what has been made of it since.
    /// - Parameter rates: what callers have used up so far; nil to begin with nothing.
    init(_ services: GatewayServices, _ configuration: GatewayConfiguration, rates: RateLimiter? = nil) {
        routes = RouteTable(services.routes)
        self.configuration = configuration
        isOpen = configuration.isOpen
        crossOrigin = CrossOrigin(origins: configuration.corsOrigins)
        draining = services.context.draining
        authenticator = services.authenticator
        metrics = services.metrics
        requestIDs = RequestIDs()
        audit = services.audit
        self.rates =
            rates
            ?? RateLimiter(
                all: configuration.rateLimit, caller: configuration.callerRateLimit, logger: services.context.logger)
        logger = services.logger
        client = services.client
        deferredAnswers = DeferredAnswers(store: client)
        ticketStreams = services.ticketStreams
        (openStreams, accesses) = (services.openStreams, StreamAccesses(pauseMs: configuration.limits.watchPauseMs))
        hosts = HostCheck(configuration)
        largeBodies = services.largeBodies
        sqs = configuration.servesSQS ? SQSService(services.context, moves: services.sqsMoves) : nil
        memory = services.context.memory
        services.context.waits.resize(to: configuration.limits.requestsInFlightMax)
        commonHeaders = ResponseWriter.commonHeaders(
            servedBy: configuration.name, imageOrigins: services.extensions.flatMap(\.imageOrigins))
    }

    /// Names a new request and begins its trace.
    func record(_ head: RequestHead) -> RequestRecord {
        let id = requestIDs.id(
            for: head.headers.fields.value(of: .requestID), bytesMax: configuration.limits.requestIDBytesMax)
        return RequestRecord(head, id: id, trustedProxies: configuration.trustedProxies, logger: logger)
    }

    // MARK: Load, host and route

    /// Never shed: a balancer must not take a busy gateway for a dead one.
    private static let probes: Set<Substring> = ["/ready", "/health", "/metrics"]

    /// Counts a request as in flight until ``endRequest(_:_:)``. Returns false if too many are.
    func beginRequest(to path: Substring) -> Bool {
        metrics.begin(most: configuration.limits.requestsInFlightMax)
            || (Self.probes.contains(path) && metrics.begin(most: .max))
    }

    /// Counts and returns the refusal when too many requests are in flight. Unlike other server errors it is not logged.
    func shedding() -> Problem {
        metrics.count(.requestsShed)
        return Problem.overloaded("\(configuration.limits.requestsInFlightMax) requests are in flight")
    }

    /// On loopback a request must come for loopback (or an allowed name), and where calls are open to everybody, a
    /// page of another origin must not make them through its visitor's browser.
    func checkHost(_ headers: RequestHeaders) throws(Problem) {
        guard hosts.isNeeded else { return }
        let host = headers.host
        if !host.isEmpty, !hosts.accepts(host) {
            throw Problem(
                .forbidden, "host_not_allowed", "The host name is not allowed",
                "it listens on loopback only; call it as localhost, or add the name to its allowed hosts")
        }
        guard isOpen, !headers.method.isSafe, let origin = headers.fields.value(of: .origin) else { return }
        guard CrossOrigin.isOwn(origin, headers) || crossOrigin.allows(origin) else {
            throw Self.foreignOrigin("add \(origin) to the allowed origins")
        }
    }

    /// Refuses a change that a page of another origin requests with its visitor's cookie. `SameSite` does not prevent that, because a
    /// site includes other ports and sibling host names.
    func checkCookieOrigin(_ headers: RequestHeaders) throws(Problem) {
        guard headers.shown == nil, !headers.method.isSafe, let origin = headers.fields.value(of: .origin),
            Authenticator.usesCookie(headers.fields), !crossOrigin.allowsCookie(from: origin, headers)
        else { return }
        throw Self.foreignOrigin(
            "the session cookie is valid for pages of \(headers.host), not of \(origin): "
                + "let the proxy pass Host on unchanged, or name the origin in gateway.cors-origins")
    }

    private static func foreignOrigin(_ detail: String) -> Problem {
        Problem(.forbidden, "origin_not_allowed", "Pages of that origin may not make this call", detail)
    }

    /// The route of a request and the parameters in its path. Throws 400, 404 or 405.
    func route(
        _ method: HTTPRequest.Method, _ path: Substring
    ) throws(Problem) -> (Route, parameters: [(name: String, value: String)]) {
        switch routes.match(method, path) {
        case .found(let route, let parameters): return (route, parameters)
        case .unknownPath: throw .notFound("path", "this gateway has no such path")
        case .malformedPath:
            throw Problem(
                .badRequest, "malformed_path", "The path is not well formed",
                "a % must lead two hexadecimal digits, and the text must be UTF-8")
        case .otherMethods(let methods):
            let allowed = methods.map(\.rawValue).joined(separator: ", ")
            throw Problem(
                .methodNotAllowed, "method_not_allowed", "The path does not support this method",
                "allowed: \(allowed)", headers: [.allow: allowed])
        }
    }

    /// Answers `OPTIONS`: a CORS preflight, or the question which methods a path has.
    func options(_ path: Substring, _ request: RequestHeaders) throws(Problem) -> Response {
        do { _ = try route(.options, path) } catch { guard error.status == .methodNotAllowed else { throw error } }
        let methods = HTTPRequest.Method.known.filter { (try? route($0, path)) != nil }
        var headers: HTTPFields = [.allow: (methods + [.options]).map(\.rawValue).joined(separator: ", ")]
        if let origin = request.fields.value(of: .origin), crossOrigin.allows(origin) {
            headers.append(contentsOf: CrossOrigin.preflight(methods: methods))
        }
        return Response(status: .noContent, headers: headers)
    }

    // MARK: The handler

    /// Counts the values of a large body before a tree is built of them, and takes memory for that tree. Throws 413 if the route could
    /// not accept so many, and 503 without the memory.
    func reserveTree(for call: Call, by route: Route) async throws -> ClientSlots.Slot? {
        guard route.body == .json, call.body.count > GatewayMemory.smallBytesMax else { return nil }
        let count = try JSONBody.countValues(call.body, takingNonFinite: route.operation?.takesNonFinite ?? false)
        if let most = route.operation?.jsonValuesMax(configuration.limits), count > most {
            throw Problem.bodyTooLarge(
                "it has \(count) JSON values, and more than \(most) exceed what one request can store")
        }
        return try await memory.reserveTree(values: count, for: call)
    }

    /// Parses the body and calls the route's handler, at most once for each `Idempotency-Key`.
    func reply(to call: consuming Call, by route: Route) throws -> Reply {
        var call = call
        if route.body == .json {
            (call.body, call.json) = try JSONBody.parse(
                call.body, takingNonFinite: route.operation?.takesNonFinite ?? false)
        }
        if call.identity.grants != nil { try route.resources?.authorizeBody(of: call) }
        call.attempt = try WriteAttempt(call, route, client: client)
        var key = call.head.headers.idempotencyKey
        switch call.attempt {
        case .first(let id)? where client.hybridTime <= id.window.start:
            // The id's time came from a gateway whose clock is ahead.
            return .task { [call, client] in
                _ = await client.waitUntil(
                    after: id.window.start.milliseconds, waitMsMax: client.nodeTiming.clockDriftMaxMs)
                return try await route.handler(call).response()
            }
        case .retry(let id)?: key = id.text
        default: break
        }
        guard let key, route.idempotencyKey != .ignored else { return try route.handler(call) }
        try IdempotentAnswers.check(key)
        guard route.idempotencyKey != .isKeptInCommit else { return try route.handler(call) }
        let answers = IdempotentAnswers(
            client: client, kind: route.idempotencyKey, isSoleAttempt: call.isSoleAttempt,
            expectsBoundedWrites: route.takesRetry && call.query["consistency"] == nil
                && !RecordDocument.hasDelayedRecord(call.json),
            deferred: draining.isSet ? nil : deferredAnswers)
        return .task { [call] in
            if let response = await Self.rememberedResponse(to: call, by: route) { return response }
            return try await answers.answer(call, key: key) { try await route.handler($0).response() }
        }
    }

    /// Nil unless the call is a retry whose first attempt succeeded at this gateway.
    private static func rememberedResponse(to call: Call, by route: Route) async -> Response? {
        guard case .retry(let id)? = call.attempt else { return nil }
        var recall = call
        recall.attempt = .recall(id)
        return try? await route.handler(recall).response()
    }

    // MARK: The end of a request

    /// The answer for whatever went wrong.
    func refusal(_ error: any Error, _ record: RequestRecord, _ headers: RequestHeaders) -> Response {
        let problem = Self.problem(of: error)
        if problem.status.kind == .serverError || problem.code == Self.unexpected {
            record.logger.warning(
                "a request failed",
                metadata: ["path": "\(record.path)", "code": "\(problem.code)", "error": "\(error)"])
        }
        count(problem)
        var response = problem.response(instance: record.instance)
        // The client generates another idempotency key for its next attempt, and that key's replicas may have a majority.
        if problem.code == "no_quorum", headers.isSoleAttempt, client.mayLoseKeysInPart {
            response.headers[.retryAfter] = "0"
        }
        return response
    }

    private func count(_ problem: Problem) {
        switch problem.code {
        case "body_too_large": metrics.count(.bodiesTooLarge)
        case "unauthorized", "invalid_token", "forbidden": metrics.count(.callsRefused)
        case "rate_limited": metrics.count(.requestsLimited)
        case "host_not_allowed", "origin_not_allowed": metrics.count(.foreignRequests)
        case Self.unexpected: metrics.count(.unexpectedErrors)
        default: break
        }
    }

    /// Counts a request whose answer is there, under `label` if it has no route.
    func endRequest(_ record: RequestRecord, _ status: HTTPResponse.Status, label: String?, waitedUs: UInt64) {
        let ms = Double(record.trace.end(record, status, waitedUs: waitedUs, place: configuration.name, client)) / 1_000
        metrics.end(
            .init(method: record.method.rawValue, path: record.route?.path ?? label ?? "", status: status.code), ms: ms)
        guard logger.logLevel <= .debug else { return }
        record.logger.debug(
            "answered",
            metadata: [
                "method": "\(record.method)", "path": "\(record.path)", "status": "\(status.code)", "ms": "\(ms)",
            ])
    }

    /// Adds the headers that every answer has, and each its own.
    func decorate(_ response: inout Response, _ request: RequestHeaders, _ record: RequestRecord) {
        response.stamp = .init(
            date: date.now, requestID: record.id, trace: record.trace.context, time: client.timeForWriteIDs)
        if !crossOrigin.origins.isEmpty {
            response.headers.append(contentsOf: crossOrigin.headers(for: request.fields.value(of: .origin)))
        }
        record.quota?.add(to: &response.headers)
    }

    private static let unexpected = "unexpected_error"

    /// The problem behind any error.
    static func problem(of error: any Error) -> Problem {
        switch error {
        case let problem as Problem: problem
        case let error as ClientError: Problem(error)
        case let error as any ProblemConvertible: error.problem
        default:
            Problem(
                .internalServerError, unexpected, "The gateway failed in a way it did not expect",
                "its log has the request's id")
        }
    }
}

extension HTTPRequest.Method {
    /// The methods that routes may have.
    static let known: [HTTPRequest.Method] = [.get, .head, .put, .post, .patch, .delete]

    /// Whether requests with this method change nothing (RFC 9110, section 9.2.1).
    fileprivate var isSafe: Bool { self == .get || self == .head || self == .options }
}
