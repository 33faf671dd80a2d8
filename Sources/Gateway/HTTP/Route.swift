package import HTTPTypes
package import HummingbirdCore

/// What answers a call as soon as the cluster has answered one question, without a task of its own. Gives nil for a call that needs
/// more than that; else what asks the cluster and hands over the answer, once, on any thread.
typealias ShortHandler = @Sendable (Call) throws -> ShortAnswer?

/// See ``ShortHandler``.
typealias ShortAnswer = (_ done: @escaping @Sendable (Result<BufferedResponse, any Error>) -> Void) -> Void

/// What a request to a path with a method does: one line of the HTTP contract.
package final class Route: Sendable {
    /// What the handler gets for a body.
    package enum Body: Sendable {
        /// None; what a client sends is ignored.
        case none
        /// JSON, checked before the handler is called.
        case json
    }

    /// The method.
    package let method: HTTPRequest.Method
    /// The path: `/drones/{id}`; a last segment `{key...}` stands for all that is left, slashes included.
    package let path: String
    /// Who may.
    package let role: AccessRole
    /// What clients have to know of it; nil for pages and what they load.
    package let operation: Operation?
    /// What it takes.
    package let body: Body
    /// Whether the answer is a stream without end.
    package let isStream: Bool
    /// What it does.
    package let handler: @Sendable (Call) async throws -> Response
    /// The same without a task, for calls that come by the thousand.
    let short: ShortHandler?

    /// Whether it changes something that only operators or administrators may; programs that use keys and locks change data.
    var isAdministrative: Bool {
        role >= .operator && method != .get && method != .head && operation?.group != .keys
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
        body: Body = .none, isStream: Bool = false, _ handler: @escaping @Sendable (Call) async throws -> Response
    ) {
        self.init(method, path, role, operation, body: body, isStream: isStream, handler, short: nil)
    }

    private init(
        _ method: HTTPRequest.Method, _ path: String, _ role: AccessRole, _ operation: Operation?, body: Body,
        isStream: Bool, _ handler: @escaping @Sendable (Call) async throws -> Response, short: ShortHandler?
    ) {
        self.method = method
        self.path = path
        self.role = role
        self.operation = operation
        self.body = operation?.body == nil ? body : .json
        self.isStream = isStream || operation?.isStream == true
        self.handler = handler
        self.short = short
    }

    /// The same route with an answer that needs no task for most calls.
    func shortly(_ short: @escaping ShortHandler) -> Route {
        Route(method, path, role, operation, body: body, isStream: isStream, handler, short: short)
    }
}
