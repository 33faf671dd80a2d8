package import HTTPTypes
import StormoClient

/// How a handler produces its response.
enum Reply {
    typealias Completion = @Sendable (Result<Response, any Error>) -> Void

    /// Starts one request to the cluster and calls the completion once, on any thread. This saves a task, which costs more than reading
    /// or writing a key does.
    case callback((@escaping Completion) -> Void)
    case task(@Sendable () async throws -> Response)

    /// The response, for a caller that has a task already.
    func response() async throws -> Response {
        switch self {
        case .callback(let start): try await withCheckedThrowingContinuation { next in start { next.resume(with: $0) } }
        case .task(let work): try await work()
        }
    }
}

/// What a request to a path with a method does: one line of the HTTP contract.
package final class Route: Sendable {
    /// What the handler gets for a body.
    package enum Body: Sendable {
        /// None; what a client sends is ignored.
        case none
        /// JSON, checked before the handler is called.
        case json
        /// The bytes of a file: see ``Operation/takingFile(bytesMax:)``.
        case file
    }

    /// The method.
    package let method: HTTPRequest.Method
    /// The path: `/drones/{id}`; a last segment `{key...}` stands for all that is left, slashes included.
    package let path: String
    /// Who may.
    package let role: AccessRole
    /// The resources that it touches, which decide for clients with grants. Nil refuses them, like ``Resources/closed``.
    package let resources: Resources?
    /// What clients have to know of it; nil for pages and what they load.
    package let operation: Operation?
    /// What it takes.
    package let body: Body
    /// Whether the answer is a stream without end.
    package let isStream: Bool
    /// What it does, beginning with the validation of the body.
    let handler: @Sendable (Call) throws -> Reply

    /// Whether it changes something that only operators or administrators may; programs that use keys and locks change data.
    let isAdministrative: Bool
    private let queryNames: [String]
    /// Whether it has these parameters of a ``WriteAttempt``.
    let takesFirstAttempt: Bool
    let takesRetry: Bool

    /// Whether a ``StreamTicket`` can take the place of a token.
    var takesTicket: Bool { isStream && queryNames.contains(StreamTicket.parameter) }

    /// Whether it only shows how the cluster is, which operators need most while a gateway cannot check their accounts.
    var showsClusterState: Bool { method == .get && ["/cluster", "/stats", "/nodes"].contains { path.hasPrefix($0) } }

    /// See ``Operation/check(_:)``. A valid query allocates nothing.
    func check(_ query: Query) throws(Problem) {
        if !query.hasOnly(queryNames) || query.repeated != nil { try operation?.check(query) }
    }

    /// What `Idempotency-Key` does here. Every route that changes something honours it, unless it is open to everybody: an anonymous
    /// client must not be able to store responses in the cluster, and the response to a sign-in contains a token.
    var idempotencyKey: Operation.IdempotencyKey {
        method == .get || role == .open ? .ignored : operation?.idempotencyKey ?? .keepsAnswer
    }

    /// What `handler` does for requests to a path, for everybody of a role.
    /// - Parameter operation: says the body and whether the answer is a stream too.
    package convenience init(
        _ method: HTTPRequest.Method, _ path: String, _ role: AccessRole, _ operation: Operation? = nil,
        body: Body = .none, isStream: Bool = false, touches resources: Resources? = nil,
        _ handler: @escaping @Sendable (Call) async throws -> Response
    ) {
        self.init(
            method, path, role, operation, body: body, isStream: isStream, touches: resources,
            replying: { call in
                .task { try await StormoClient.$queueUser.withValue(call.identity.name) { try await handler(call) } }
            })
    }

    /// A route whose handler chooses for each call whether it needs a task.
    init(
        _ method: HTTPRequest.Method, _ path: String, _ role: AccessRole, _ operation: Operation?, body: Body = .none,
        isStream: Bool = false, touches resources: Resources? = nil,
        replying handler: @escaping @Sendable (Call) throws -> Reply
    ) {
        self.method = method
        self.path = path
        self.role = role
        self.resources = resources
        var described = operation
        if operation?.isStream == true, role != .open { described?.parameters.append(.ticket) }
        self.operation = described
        isAdministrative = role >= .operator && method != .get && method != .head && operation?.group != .keys
        queryNames = described?.queryNames ?? []
        takesFirstAttempt = queryNames.contains(Operation.Parameter.firstAttempt.name)
        takesRetry = queryNames.contains(Operation.Parameter.retry.name)
        self.body = operation?.fileBytesMax != nil ? .file : operation?.body == nil ? body : .json
        self.isStream = isStream || operation?.isStream == true
        guard let operation, operation.body != nil, !operation.isCheckedByHandler else {
            self.handler = handler
            return
        }
        self.handler = { call in
            for parameter in operation.parameters { try parameter.check?(call) }
            var call = call
            call.acceptedBody = try call.fields()
            return try handler(call)
        }
    }
}
