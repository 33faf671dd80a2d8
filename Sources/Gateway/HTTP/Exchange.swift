import HTTPTypes
import JSON
import Logging
import NIOCore
import StormoClient
import Synchronization
import Wire
import WireTransport

/// The way of every request through the gateway: `admit`, `collect`, `handle`, `finish`. A request can skip to `finish` from any step,
/// and always gets there. Confined to the event loop of its connection.
final class Exchange {
    enum Admission {
        case admitted(readsBody: Bool)
        /// The head alone decides the response.
        case answered(Response)
        /// The caller is not known without asking the cluster: call `lookUpCaller`, then `admit` again.
        case needsLookup
    }

    /// The settings that were in force when the request began.
    let pipeline: Pipeline
    private let head: RequestHead
    private let channel: any Channel
    private var record: RequestRecord
    /// Whether the request counts against `requestsInFlightMax`.
    private var isInFlight = false
    /// The caller to name in the audit log; nil if the request is not audited.
    private var audited: Identity?
    /// Set on admission.
    private var call: Call?
    /// Outlives `call`, which the handler consumes.
    private var admitted: Call.Admitted?
    /// The client's grants at admission. A stream ends when they change.
    private var grants: Grants?
    /// The ticket in a stream's query, which overrides the credentials in the headers.
    private var ticket: StreamTicket.Presented?
    /// What a stream holds for its connection and for its ticket.
    private var streamSlots: [ClientSlots.Slot] = []
    private var allowance: BodyAllowance?
    /// The client whose share of memory the response counts against. Nil for pages and probes, which are never refused for it.
    private var client: String?
    /// Nil for a request to a native route.
    private let sqs: SQSExchange?

    init(_ head: RequestHead, channel: any Channel, pipeline: Pipeline) {
        self.head = head
        self.channel = channel
        self.pipeline = pipeline
        record = pipeline.record(head)
        sqs = pipeline.sqs == nil ? nil : SQSExchange(head.headers, path: record.path, pipeline: pipeline)
    }

    // MARK: Admission

    /// Checks the head in this order: load, host and origin, route, role, rate, query, grants, type and length of the body. Throws the refusal.
    /// - Parameter caller: the result of ``lookUpCaller(on:_:)``; nil in the first call.
    func admit(caller: Caller?) throws -> Admission {
        let headers = head.headers
        isInFlight = isInFlight || pipeline.beginRequest(to: record.path)
        if let sqs { return try admit(sqs) }
        guard isInFlight else { return .answered(pipeline.shedding().response(instance: record.instance)) }
        try pipeline.checkHost(headers)
        try pipeline.checkCookieOrigin(headers)
        if headers.method == .options { return .answered(try pipeline.options(record.path, headers)) }
        let (route, parameters) = try pipeline.route(headers.method, record.path)
        record.route = route
        if route.takesTicket { ticket = StreamTicket.Presented(path: record.path, query: record.query) }
        guard let caller = caller ?? (ticket == nil ? pipeline.knownCaller(headers, of: route) : nil) else {
            return .needsLookup
        }
        let identity: Identity
        do {
            identity = try pipeline.identity(
                of: caller, headers, for: route, isDeferrable: route.isStream && headers.acceptsEventStream)
        } catch {
            // A client that guesses tokens is limited by its address, so it cannot flood the audit log.
            try limitRate(of: nil, route)
            if route.isAdministrative { audited = caller.known ?? .anonymous }
            throw error
        }
        try limitRate(of: caller.known, route)
        let query = try Query(record.query)
        try route.check(query)
        if route.isAdministrative { audited = identity }
        let call = Call(
            head: head, parameters: parameters, query: query, identity: identity, record: record, channel: channel,
            admitter: .route(pipeline),
            mayBeRevoked: route.isStream && caller.known.map(pipeline.authenticator.mayBeRevoked) == true)
        if let grants = identity.grants {
            try (route.resources ?? .closed).authorizeHead(of: call, grants)
            self.grants = grants
        }
        if route.isStream, headers.method == .head { return .answered(.events { _ in }) }
        if let ticket { streamSlots.append(try pipeline.ticketStreams.acquire(for: ticket.label)) }
        if route.isStream { streamSlots.append(try pipeline.openStreams.acquire(for: identity.name)) }
        if route.body != .none {
            let problem = route.body == .file ? FileBody.problem(with: headers.fields) : headers.bodyProblem
            if let problem { throw problem }
            allowance = BodyAllowance(
                for: route.operation, client: identity.name, limits: pipeline.configuration.limits,
                largeBodies: pipeline.largeBodies, memory: pipeline.memory.bodies)
            try allowance?.admit(headers.bodyBytes ?? 0)
        }
        if route.role != .open, route.path != "/metrics" { client = identity.name }
        self.call = consume call
        return .admitted(readsBody: route.body != .none)
    }

    private func admit(_ sqs: SQSExchange) throws -> Admission {
        guard let identity = try sqs.admit(isShed: !isInFlight, network: record.network(by: channel)) else {
            return .needsLookup
        }
        allowance = BodyAllowance(
            for: nil, bytesMax: SQSLimits.bodyBytesMax, client: identity.name, limits: pipeline.configuration.limits,
            largeBodies: pipeline.largeBodies, memory: pipeline.memory.bodies)
        try allowance?.admit(head.headers.bodyBytes ?? 0)
        client = identity.name
        call = Call(
            head: head, parameters: [], query: try Query(""), identity: identity, record: record, channel: channel,
            admitter: .sqs(sqs))
        return .admitted(readsBody: true)
    }

    private func limitRate(of identity: Identity?, _ route: Route) throws(Problem) {
        guard route.role != .open, pipeline.rates.isNeeded else { return }
        record.quota = try pipeline.rates.admit(
            identity?.name ?? record.network(by: channel), nowMs: Int64(SystemClock.monotonicMs))
    }

    /// Asks the cluster about the caller. `done` runs once, on any thread.
    func lookUpCaller(on executor: LoopExecutor, _ done: @escaping @Sendable (Result<Caller, any Error>) -> Void) {
        startTask(on: executor, done) { [pipeline, head, ticket, sqs] in
            guard let sqs else { return try await pipeline.caller(head.headers, ticket) }
            await sqs.lookUpAccounts()
            // A signature proves nothing before its body has come.
            return Caller(credential: .none, isTrusted: false)
        }
    }

    // MARK: Handling

    /// Adds a piece of the body. Throws when the body exceeds its allowance.
    func collect(_ buffer: ByteBuffer) throws(Problem) {
        let count = (call?.body.count ?? 0) + buffer.readableBytes
        try allowance?.admit(count)
        if let declared = head.headers.bodyBytes { call?.body.reserveCapacity(declared) }
        buffer.withUnsafeReadableBytes { call?.body.append(contentsOf: $0) }
    }

    /// Runs the route's handler. `done` runs once, on any thread.
    func handle(on executor: LoopExecutor, _ done: @escaping Reply.Completion) {
        admitted = call?.admitted
        if let sqs, let call = call.take() {
            let executor = call.body.count <= pipeline.configuration.limits.quickBodyBytesMax ? executor : nil
            return startTask(on: executor, done) { try await sqs.respond(to: call, on: executor) }
        }
        guard let call = call.take(), let route = record.route else {
            preconditionFailure("only an admitted request is handled")
        }
        // Work that could hold up the loop's other connections leaves it, the parsing of a large body included.
        let isQuick = route.operation?.isQuick == true || route.isStream
        guard isQuick, call.body.count <= pipeline.configuration.limits.quickBodyBytesMax else {
            return startTask(on: nil, done) { [pipeline] in
                let tree = try await pipeline.reserveTree(for: call, by: route)
                defer { tree?.release() }
                return try await pipeline.reply(to: call, by: route).response()
            }
        }
        do {
            switch try pipeline.reply(to: call, by: route) {
            case .callback(let start): start(done)
            case .task(let work): startTask(on: executor, done, work)
            }
        } catch { done(.failure(error)) }
    }

    /// Runs `work` in the request's trace. It is not cancelled when the client leaves, so that a change is never left half done.
    private func startTask<Value: Sendable>(
        on executor: LoopExecutor?, _ done: @escaping @Sendable (Result<Value, any Error>) -> Void,
        _ work: @escaping @Sendable () async throws -> Value
    ) {
        Task(executorPreference: executor) { [trace = record.trace.context] in
            do { done(.success(try await Tracing.with(trace, work))) } catch { done(.failure(error)) }
        }
    }

    // MARK: The end

    /// Counts a large response until it is sent. Only a `GET` is refused for lack of memory: other requests have had their effect.
    private func reserveMemory(bytes: Int) throws(Problem) -> ClientSlots.Slot? {
        guard bytes > GatewayMemory.smallBytesMax, let client else { return nil }
        let responses = pipeline.memory.responses
        let count = responses.fitting(bytes)
        guard head.headers.method == .get else { return responses.acquireIfFree(for: client, count: count) }
        return try responses.acquire(for: client, count: count)
    }

    /// Turns an error into a problem document, audits and counts the request, and adds the headers of every response.
    func finish(_ result: consuming Result<Response, any Error>) -> Response {
        var response: Response
        do {
            response = try result.get()
            try head.headers.readCondition?.check(response)
            response.memory = try reserveMemory(bytes: response.body.count)
        } catch {
            response = sqs?.refusal(error, record) ?? pipeline.refusal(error, record, head.headers)
        }
        allowance?.release()
        if let audited {
            let isReplayed = response.headers.contains(.idempotencyReplayed)
            record.audit(audited, response.status.code, isReplayed: isReplayed, at: channel, in: pipeline.audit)
        }
        sqs?.audit(record, status: response.status.code, at: channel)
        let waitedUs = admitted.take()?.waitedUs.load(ordering: .relaxed) ?? 0
        if isInFlight { pipeline.endRequest(record, response.status, label: sqs?.routeLabel, waitedUs: waitedUs) }
        pipeline.decorate(&response, head.headers, record)
        if let stream = response.stream, let route = record.route, route.role != .open {
            response.stream = pipeline.authorizing(
                stream, head.headers, ticket, for: route, client: client, grants: grants)
        }
        if let stream = response.stream, !streamSlots.isEmpty {
            response.stream = { [slots = exchange(&streamSlots, with: [])] writer in
                defer { for slot in slots { slot.release() } }
                try await stream(writer)
            }
        }
        for slot in streamSlots { slot.release() }
        return response
    }
}
