import HTTPTypes
import HummingbirdCore
import JSON
import Logging
import NIOCore
import StormoClient
import Wire
import WireTransport

/// The way of every request through the gateway: shed, name, check host and origin, find the route, check the role,
/// take in the body, call the handler, and turn what went wrong into a problem document.
final class Pipeline: Sendable {
    let routes: RouteTable
    let configuration: GatewayConfiguration
    let crossOrigin: CrossOrigin
    let draining: StreamEnd
    let authenticator: Authenticator
    let metrics: GatewayMetrics
    let requestIDs: RequestIDs
    let audit: AuditTrail?
    let rates: RateLimiter
    let logger: Logger
    /// Takes in what the gateway has to add to traces.
    let client: StormoClient
    /// Whether calls need no token as long as the cluster has no users.
    let isOpen: Bool
    private let date = DateHeader()
    private let hosts: HostCheck
    private let largeBodies: WatcherCount
    /// What all answers have alike.
    let commonHeaders: CommonHeaders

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
        self.rates = rates ?? RateLimiter(all: configuration.rateLimit, caller: configuration.callerRateLimit)
        logger = services.logger
        client = services.client
        hosts = HostCheck(configuration)
        largeBodies = services.largeBodies
        commonHeaders = CommonHeaders(servedBy: configuration.name)
    }

    /// A request as it begins.
    func record(_ head: HTTPRequest) -> RequestRecord {
        let id = requestIDs.id(
            for: head.headerFields[.requestID], bytesMax: configuration.limits.requestIDBytesMax)
        return RequestRecord(head, id: id, trustedProxies: configuration.trustedProxies, logger: logger)
    }

    /// The answer to a request that came by `channel`.
    func respond(to request: Request, by channel: any Channel) async -> Response {
        var record = record(request.head)
        // Balancers must not take a gateway for dead that has much to do.
        let most = Self.probes.contains(String(record.path)) ? Int.max : configuration.limits.requestsInFlightMax
        guard metrics.begin(most: most) else {
            var response = Response(shed(request.head, record))
            response.headers.append(contentsOf: commonHeaders.fields)
            return response
        }
        var response: Response
        do {
            response = try await Tracing.with(record.trace.context) { try await answer(request, channel, &record) }
        } catch {
            response = Response(refusal(error, record))
        }
        end(record, response.status)
        decorate(&response.headers, request.head, record)
        response.headers.append(contentsOf: commonHeaders.fields)
        // The connection leaves the body out for HEAD.
        return response
    }

    /// What is asked to find out how a gateway is.
    private static let probes: Set<String> = ["/ready", "/health", "/metrics"]

    private func answer(
        _ request: Request, _ channel: any Channel, _ record: inout RequestRecord
    ) async throws -> Response {
        try checkHost(request.head)
        let target = Self.route(routes.match(request.method, record.path))
        if request.method == .options { return try options(request, target, record.path) }
        let (route, parameters) = try target.get()
        record.route = route
        let credential = route.role == .open ? .none : try await authenticator.credential(of: request.headers)
        let identity: Identity
        do {
            identity = try await self.identity(showing: credential, for: route, request.headers)
        } catch let error as Problem {
            // Who guesses tokens is limited like everybody else, by address, and cannot flood the audit log.
            try admit(.invalid, to: route, channel, &record)
            if route.isAdministrative {
                let who = if case .identity(let known) = credential { known } else { Identity.anonymous }
                record.audit(who, error.status.code, at: channel, in: audit)
            }
            throw error
        }
        try admit(credential, to: route, channel, &record)
        if route.isStream, request.method == .head {
            return Response(
                status: .ok, headers: [.contentType: ServerSentEvent.contentType, .cacheControl: "no-store"],
                body: ResponseBody { try await $0.finish(nil) })
        }
        let query = try Query(record.query)
        try route.operation?.check(query)
        if route.isStream {
            var response = try await handle(route, parameters, query, request, identity, channel, record)
            let headers = request.headers
            if route.role != .open {
                response.body = response.body.map { [self] in try await admit($0, to: route, headers) }
            }
            return response
        }
        // A body of undeclared length may be of any size.
        let length = request.headers[.contentLength].flatMap { Int($0) } ?? (route.body == .json ? .max : 0)
        if route.operation?.isQuick == true, length <= configuration.limits.quickBodyBytesMax {
            return try await handle(route, parameters, query, request, identity, channel, record)
        }
        let record = record
        return try await withTaskExecutorPreference(globalConcurrentExecutor) {
            try await handle(route, parameters, query, request, identity, channel, record)
        }
    }

    /// The identity of a caller whose role permits the route. Throws a ``Problem`` with 401 or 403 for others.
    private func identity(
        showing credential: Credential, for route: Route, _ headers: HTTPFields
    ) async throws -> Identity {
        // Only who shows nothing needs to know whether anybody could.
        let isOpen = isOpen && route.role != .open && credential == .none && Forwarding.isLocal(headers)
        var isAllowedWithout = isOpen && configuration.trustsHost
        if isOpen, !isAllowedWithout { isAllowedWithout = try await authenticator.accounts.isEmpty() }
        return try AccessPolicy.identity(for: route.role, showing: credential, isOpen: isAllowedWithout)
    }

    /// Authorizes a caller again for the next part of a stream: its token may have been revoked or have expired since, or its user
    /// removed.
    private func admit(_ text: ByteBuffer, to route: Route, _ headers: HTTPFields) async throws -> ByteBuffer {
        do {
            _ = try await identity(showing: try await authenticator.credential(of: headers), for: route, headers)
        } catch let problem as Problem {
            throw problem
        } catch {
            // What cannot be asked now is no reason to refuse: calls go by what was known, too.
        }
        return text
    }

    /// Lets a caller in unless it makes too many requests.
    func admit(
        _ credential: Credential, to route: Route, _ channel: any Channel, _ record: inout RequestRecord
    ) throws(Problem) {
        guard route.role != .open, rates.isNeeded else { return }
        let name =
            if case .identity(let known) = credential { known.name } else {
                record.network(by: channel)
            }
        record.quota = try rates.admit(name, nowMs: Int64(SystemClock.monotonicMs))
    }

    /// Takes in the body and calls the handler.
    private func handle(
        _ route: Route, _ parameters: [(name: String, value: String)], _ query: Query, _ request: Request,
        _ identity: Identity, _ channel: any Channel, _ record: RequestRecord
    ) async throws -> Response {
        var allowance = BodyAllowance(for: route.operation, limits: configuration.limits, largeBodies: largeBodies)
        defer { allowance.release() }
        do {
            let body =
                route.body == .json
                ? try await BodyReader.json(
                    request, on: channel, within: &allowance,
                    takingNonFinite: route.operation?.takesNonFinite ?? false) : ([], .null)
            let call = Call(
                head: request.head, stream: request.body, parameters: parameters, query: query,
                body: body.bytes, json: body.value, identity: identity, record: record, channel: channel)
            let response = try await carryOut(route, call)
            if route.isAdministrative {
                let isReplayed = response.headers.contains(.idempotencyReplayed)
                record.audit(identity, response.status.code, isReplayed: isReplayed, at: channel, in: audit)
            }
            return response
        } catch {
            if route.isAdministrative {
                record.audit(identity, Self.problem(of: error).status.code, at: channel, in: audit)
            }
            throw error
        }
    }

    private func carryOut(_ route: Route, _ call: Call) async throws -> Response {
        let kind = route.idempotencyKey
        guard kind != .ignored, let key = call.header(.idempotencyKey) else { return try await route.handler(call) }
        let answers = IdempotentAnswers(client: client, kind: kind)
        if kind == .isHandled {
            try await answers.reserve(key, for: call)
            return try await route.handler(call)
        }
        return try await answers.answer(call, key: key) { claim in
            var call = call
            call.idempotencyNumber = claim.number
            call.unfinishedSince = claim.since
            return try await route.handler(call)
        }
    }

    private typealias Target = Result<(Route, parameters: [(name: String, value: String)]), Problem>

    private static func route(_ match: RouteTable.Match) -> Target {
        switch match {
        case .found(let route, let parameters): return .success((route, parameters))
        case .unknownPath: return .failure(.notFound("path", "this gateway has no such path"))
        case .malformedPath:
            return .failure(
                Problem(
                    .badRequest, "malformed_path", "The path is not well formed",
                    "a % must lead two hexadecimal digits, and the text must be UTF-8"))
        case .otherMethods(let methods):
            let allowed = methods.map(\.rawValue).joined(separator: ", ")
            return .failure(
                Problem(
                    .methodNotAllowed, "method_not_allowed", "The path does not support this method",
                    "allowed: \(allowed)",
                    headers: [.allow: allowed]))
        }
    }

    /// Answers `OPTIONS`: a preflight of the CORS protocol, or the question which methods there are.
    private func options(_ request: Request, _ target: Target, _ path: some StringProtocol) throws(Problem) -> Response
    {
        if case .failure(let problem) = target, problem.status != .methodNotAllowed { throw problem }
        let methods = HTTPRequest.Method.known.filter {
            if case .found = routes.match($0, path) { true } else { false }
        }
        var headers: HTTPFields = [.allow: (methods + [.options]).map(\.rawValue).joined(separator: ", ")]
        if let origin = request.headers[.origin], crossOrigin.allows(origin) {
            headers.append(contentsOf: CrossOrigin.preflight(methods: methods))
        }
        return Response(status: .noContent, headers: headers)
    }

    /// On loopback a request must come for loopback (or an allowed name), and where calls are open to everybody, a
    /// page of another origin must not make them through its visitor's browser.
    func checkHost(_ head: HTTPRequest) throws(Problem) {
        guard hosts.isNeeded else { return }
        let host = head.authority ?? ""
        if !host.isEmpty, !hosts.accepts(host) {
            throw Problem(
                .forbidden, "host_not_allowed", "The host name is not allowed",
                "it listens on loopback only; call it as localhost, or add the name to its allowed hosts")
        }
        let isSafe = head.method == .get || head.method == .head || head.method == .options
        guard isOpen, !isSafe, let origin = head.headerFields[.origin] else { return }
        guard CrossOrigin.isSame(origin, as: host) || crossOrigin.allows(origin) else {
            throw Problem(
                .forbidden, "origin_not_allowed", "Pages of that origin may not make this call",
                "add \(origin) to the allowed origins")
        }
    }

    // MARK: The end of a request

    /// The answer for whatever went wrong.
    func refusal(_ error: any Error, _ record: RequestRecord) -> BufferedResponse {
        let problem = Self.problem(of: error)
        if problem.status.kind == .serverError || problem.code == Self.unexpected {
            record.logger.warning(
                "a request failed",
                metadata: ["path": "\(record.path)", "code": "\(problem.code)", "error": "\(error)"])
        }
        count(problem)
        return problem.response(instance: record.instance)
    }

    /// The answer when too many requests are in flight.
    func shed(_ head: HTTPRequest, _ record: RequestRecord) -> BufferedResponse {
        metrics.count(.requestsShed)
        var response = Problem.overloaded("\(configuration.limits.requestsInFlightMax) requests are in flight")
            .response(instance: record.instance)
        decorate(&response.headers, head, record)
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

    /// Counts a request whose answer is there.
    func end(_ record: RequestRecord, _ status: HTTPResponse.Status) {
        let ms = Double(record.trace.end(record, status, place: configuration.name, client)) / 1_000
        metrics.end(.init(method: record.method.rawValue, path: record.route?.path ?? "", status: status.code), ms: ms)
        guard logger.logLevel <= .debug else { return }
        record.logger.debug(
            "answered",
            metadata: [
                "method": "\(record.method)", "path": "\(record.path)", "status": "\(status.code)", "ms": "\(ms)",
            ])
    }

    /// Adds the headers that every answer has, and each its own.
    func decorate(_ headers: inout HTTPFields, _ head: HTTPRequest, _ record: RequestRecord) {
        // No handler sets any of these: looking for them first would take as long as all the rest.
        headers.append(HTTPField(name: .date, value: date.now))
        headers.append(HTTPField(name: .requestID, value: record.id))
        headers.append(HTTPField(name: .traceparent, value: record.trace.context.traceparent))
        // Who keeps its connection would be cut off in the middle of a call.
        if draining.isSet { headers[.connection] = "close" }
        for field in crossOrigin.headers(for: head.headerFields[.origin]) { headers.append(field) }
        record.quota?.add(to: &headers)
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
}
