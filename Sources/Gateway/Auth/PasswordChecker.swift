import Dispatch
import HTTPTypes
import Synchronization

/// Checks passwords one after the other on a thread of its own: scrypt takes about 0.3 s of one core, which
/// must not hold up the threads that answer requests.
final class PasswordChecker: Sendable {
    private let waitingMax: Int
    private let metrics: GatewayMetrics
    private let waiting = Mutex(0)
    private let queue = DispatchQueue(label: "stormo.passwords")
    /// What a name that nobody has is checked against, so that the time does not reveal which names exist.
    private static let decoy = PasswordHash(password: "nobody")

    init(waitingMax: Int, metrics: GatewayMetrics) {
        self.metrics = metrics
        self.waitingMax = waitingMax
    }

    /// Whether this is the user's password. It takes as long when there is no such user.
    func check(_ user: GatewayUser?, password: String) async throws(Problem) -> Bool {
        let matches = try await inTurn { (user?.password ?? Self.decoy)?.matches(password) ?? false }
        return matches && user != nil
    }

    /// See ``Accounts/hash(_:of:)``.
    func hash(_ password: String, of name: String) async throws -> PasswordHash {
        try await inTurn { Result { try Accounts.hash(password, of: name) } }.get()
    }

    private func inTurn<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async throws(Problem) -> Value {
        let isTaken = waiting.withLock { waiting in
            guard waiting < waitingMax else { return false }
            waiting += 1
            return true
        }
        guard isTaken else {
            metrics.count(.signInsShed)
            throw .overloaded("too many people are signing in at once")
        }
        defer { waiting.withLock { $0 -= 1 } }
        return await withCheckedContinuation { continuation in queue.async { continuation.resume(returning: work()) } }
    }
}
