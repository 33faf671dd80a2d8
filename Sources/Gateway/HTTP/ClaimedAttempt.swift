import Claims
import HTTPTypes
import JSON
package import StormoClient
import Synchronization
package import Wire

/// Runs a handler under the claim of its idempotency key: confines its writes, renews the claim, and stores its outcome.
final class ClaimedAttempt: Sendable {
    /// The headers that belong to a response, whichever gateway sends it.
    private static let headers: [HTTPField.Name] = [.contentType, .location, .eTag]
    /// A larger refusal is stored without its further members, such as the present value of a key.
    private static let refusalBytesMax = 2 << 10
    /// Bound the stored refusal of a request with many invalid fields.
    private static let fieldErrorsMax = 16
    private static let textScalarsMax = 1_024

    private let claim: Mutex<HeldClaim>
    private let register: Key
    private let client: StormoClient

    init(_ claim: HeldClaim, in register: Key, client: StormoClient) {
        self.claim = Mutex(claim)
        (self.register, self.client) = (register, client)
    }

    func run(_ call: Call, _ deferred: DeferredAnswers?, _ handler: IdempotentAnswers.Handler) async throws -> Response
    {
        var call = call
        let held = claim.withLock { $0 }
        (call.idempotencyNumber, call.resumption) = (held.number, held.resumption)
        let permit = WritePermit(untilMs: held.writesUntilMs) { await self.renew() }
        let result: Result<Response, any Error>
        do {
            result = .success(
                try await WritePermit.$current.withValue(permit) {
                    try await StormoClient.$findsLostChanges.withValue(true) { try await handler(call) }
                })
        } catch { result = .failure(error) }
        let use = permit.end()
        if case .success(let response) = result, response.stream != nil { return response }
        let outcome = use.wasDenied ? .unknown : Self.outcome(of: result, instance: call.record.instance)
        let (change, report) = claim.withLock {
            $0.close(after: outcome, hasApplied: use.hasApplied, settledMs: use.settledMs)
        }
        if report == .outcomeAtOnce, case .store(let answered) = change, case let record = answered.bytes,
            deferred?.add(bytes: record.count, { _ = try? await self.write(record) }) == true
        {
            return try result.get()
        }
        let record: [UInt8]? = if case .store(let stored) = change { stored.bytes } else { nil }
        let isStored = (try? await write(record)) != nil
        guard use.wasDenied || claim.withLock({ $0.isUnknown(report, isStored: isStored) }) else {
            return try result.get()
        }
        throw Self.doubt(about: result, hasApplied: use.hasApplied)
    }

    private func renew() async -> Result<UInt64, ClientError> {
        let now = client.hybridTime
        let renewed = claim.withLock { $0.renewal(at: now, lengthMs: client.claimLengthMs) }
        do throws(ClientError) {
            let version = try await write(renewed.bytes)
            return .success(
                claim.withLock { claim in
                    claim.confirm(renewed, storedAt: version)
                    return claim.writesUntilMs
                })
        } catch {
            // The write that waits for the renewal has not been sent.
            return .failure(error.isOutcomeUnknown ? .noQuorum("the idempotency key was not renewed: \(error)") : error)
        }
    }

    /// Stores a record and returns its version, or deletes the claim for nil. Throws ``WritePermit/denial`` once another attempt has
    /// taken over.
    private func write(_ record: [UInt8]?) async throws(ClientError) -> Ballot {
        while true {
            let condition = claim.withLock { $0.condition }
            let answer =
                if let record {
                    try await client.replace(
                        register, with: record, if: condition, ttlMs: IdempotencyClaim.lifetimeMs, attemptsMax: 2)
                } else {
                    try await client.delete(register, if: condition)
                }
            if answer.applied { return answer.version ?? .zero }
            let found = VersionedValue(answer.current)?.content
            guard claim.withLock({ $0.recover(from: found) }) else { throw WritePermit.denial }
        }
    }

    private static func outcome(of result: Result<Response, any Error>, instance: String) -> HeldClaim.Outcome {
        var problem: Problem
        switch result {
        case .success(let response): return .succeeded(stored(response))
        case .failure(let error): problem = Pipeline.problem(of: error)
        }
        switch problem.reach {
        case .unknown: return .unknown
        case .moment: return .unavailable
        case .attempt, .request:
            if problem.body(instance: instance).count > refusalBytesMax {
                problem.members = nil
                problem.errors = problem.errors.prefix(fieldErrorsMax).map {
                    FieldError(field: shortened($0.field), detail: shortened($0.detail))
                }
                problem.detail = shortened(problem.detail)
            }
            return .refused(
                stored(problem.response(instance: instance)), coversEarlierAttempts: problem.reach == .request)
        }
    }

    private static func shortened(_ text: String) -> String { String(text.unicodeScalars.prefix(textScalarsMax)) }

    private static func stored(_ response: Response) -> StoredResponse {
        let fields = response.headers
        return StoredResponse(
            status: response.status.code,
            headers: headers.compactMap { name in fields.value(of: name).map { (name.rawName, $0) } },
            body: response.body)
    }

    /// The 504 that replaces a result. One that the handler has made itself may say more, such as the places of records.
    private static func doubt(about result: Result<Response, any Error>, hasApplied: Bool) -> Problem {
        guard case .failure(let error) = result else { return .unfinished }
        let problem = Pipeline.problem(of: error)
        if problem.reach == .unknown { return problem }
        guard hasApplied else { return .unfinished }
        return Problem(.outcomeUnknown("the request was carried out in part, and then failed with \(problem.code)"))
    }
}

extension Call {
    /// Keeps a resumed attempt from writing if `key` was written since the request began. The handler then succeeds only if it finds
    /// nothing to change, and otherwise the outcome is unknown.
    package func forbidWritesIfResumed(afterChangeOf key: Key, _ client: StormoClient) async throws {
        guard let resumption else { return }
        let version = try await client.cell(of: key, consistency: .serial)?.version
        if resumption.verdict(on: version, holdsEffect: false) == .unknown { WritePermit.current?.revoke() }
    }
}
