import StormoClient
import Wire

/// One attempt at a conditional write of a key whose versions carry the name of its write id (docs/internals/clients.md).
struct NamedAttempt {
    private let attempt: WriteAttempt
    private let identity: Identity
    private let services: GatewayServices

    /// Nil for a request without a write id. Throws 422 for an id that cannot name a write.
    init?(_ call: Call, _ services: GatewayServices) throws(Problem) {
        guard let attempt = call.attempt else { return nil }
        guard attempt.id.isNamed else { throw .notPlainWrite }
        (self.attempt, identity, self.services) = (attempt, call.identity, services)
    }

    /// Returns the result of an earlier attempt, or runs `write` if there has been none that has taken effect.
    /// - Parameters:
    ///   - change: what is written, whatever the condition.
    ///   - write: throws a `Problem` if the condition does not hold.
    func run(_ change: RegisterChange, of key: Key, _ write: (NamedWrites) async throws -> WriteAnswer) async throws
        -> WriteAnswer
    {
        let (client, attempts) = (services.client, services.firstAttempts)
        let (entries, name) = ([AttemptEntry(key, change)], attempt.id.producerID(of: identity))
        defer { services.context.keyWaits.wake(CollectionOfOne(key)) }
        switch attempt {
        case .first(let id):
            let number = attempts.begin(id, of: identity, entries)
            var result = AttemptResult.unknown
            defer { attempts.finish(number, [result]) }
            let answer = try await write(NamedWrites(by: client, named: name, within: id.window))
            result = AttemptResult(.success(answer))
            return answer
        case .recall(let id):
            let result = try await attempts.results(of: id, by: identity, entries)[0]
            guard case .success(let answer) = result.writeAnswer else { throw Problem.resultNotRemembered }
            return answer
        case .retry(let id):
            switch try await client.verdict(onWritesNamed: name, of: key, after: id.window) {
            case .done(let answer): return answer
            case .unknown:
                throw Problem(
                    .outcomeUnknown("others have written \(key) since the first attempt, or node.grace has passed"))
            case .missing:
                do { return try await write(NamedWrites(by: client, named: name, within: nil)) } catch var problem
                    as Problem
                {
                    // No earlier attempt has acted, so a refusal is true of them all.
                    if problem.reach == .attempt { problem.statedReach = .request }
                    throw problem
                }
            }
        }
    }
}
