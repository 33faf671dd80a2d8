package import Wire

/// The outcome of claiming an idempotency key. A claim stores a record of the request in the key's register with one compare-and-set,
/// so of all requests with that key exactly one is the first, in whichever process they arrive.
package enum IdempotencyClaim: Sendable {
    /// The record is stored, under this version if it is still there.
    case first(version: Ballot?)
    /// Another request was first. Its record; nil if that is gone again.
    case repeated(VersionedValue?)

    /// How long a key is remembered, as the HTTP contract promises.
    package static let lifetimeMs: UInt64 = 86_400_000
    /// The length of a key in bytes: with a prefix it still fits into the name of a register.
    package static let keyBytes = 1...255
    /// Ends the detail of a refusal that is repeated, whose cause may have gone since.
    package static let storedRefusalNote =
        "; this is the stored refusal of an earlier request with this Idempotency-Key: send a new key to try again"
}

extension KeyStore {
    /// Claims an idempotency key, whose record expires after ``IdempotencyClaim/lifetimeMs``.
    /// - Parameter condition: the version of an abandoned claim, to take it over.
    /// - Throws: `outcomeUnknown` after `attemptsMax` lost responses.
    package func claim(
        _ register: Key, for record: [UInt8], if condition: Condition = .absent, attemptsMax: Int
    ) async throws(ClientError) -> IdempotencyClaim {
        let answer = try await replace(
            register, with: record, if: condition, ttlMs: IdempotencyClaim.lifetimeMs, attemptsMax: attemptsMax)
        return answer.applied ? .first(version: answer.version) : .repeated(VersionedValue(answer.current))
    }
}
