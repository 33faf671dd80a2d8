package import Wire

/// Keys whose values an application computes when they are read over HTTP.
///
/// At any moment a key is either stored or computed. Every write, deletion and transaction on a computed key is refused, because
/// a node would see another value than `GET /kv` returns.
package protocol ComputedKeys: Sendable {
    /// Whether a key of this name can be computed. Every request for a key asks this, so it must be quick.
    func contains(_ key: Key) -> Bool
    /// Whether such a key is stored at present, and so behaves like any other.
    func isStored(_ key: Key) async throws -> Bool
    /// The value of a computed key: JSON.
    func value(of key: Key) async throws -> [UInt8]
    /// What a read returns for a stored key that is absent and another spelling of an existing one. Writes are not redirected.
    func substitute(for key: Key) async throws -> [UInt8]?
    /// Throws when a value makes no sense to the application under a key that it reads.
    func check(_ value: [UInt8], for key: Key) throws(Problem)
}

extension ComputedKeys {
    /// Such keys are always computed.
    package func isStored(_ key: Key) async throws -> Bool { false }
    /// No key has another spelling.
    package func substitute(for key: Key) async throws -> [UInt8]? { nil }
    /// Everything makes sense.
    package func check(_ value: [UInt8], for key: Key) throws(Problem) {}
}

extension [any ComputedKeys] {
    /// False if the key's name alone shows that it is stored.
    func mayCompute(_ key: Key) -> Bool { contains { $0.contains(key) } }

    /// The value of a computed key; nil for a stored one.
    func value(of key: Key) async throws -> [UInt8]? {
        if let owner = try await computing(key) { return try await owner.value(of: key) }
        return try await first { $0.contains(key) }?.substitute(for: key)
    }

    /// Refuses what an application could not read.
    func check(_ value: [UInt8], for key: Key) throws(Problem) {
        for owner in self { try owner.check(value, for: key) }
    }

    /// Refuses a computed key.
    func requireStored(_ key: Key) async throws {
        guard try await computing(key) != nil else { return }
        throw Problem.conflict(
            "computed_key", "\(key) is computed when it is read, so it cannot be written or used in a transaction")
    }

    private func computing(_ key: Key) async throws -> (any ComputedKeys)? {
        guard let owner = first(where: { $0.contains(key) }) else { return nil }
        return try await owner.isStored(key) ? nil : owner
    }

    /// A version that changes when the value does.
    static func version(of value: [UInt8]) -> String { "computed-\(Hex.fixed(XXH64.hash(value)))" }
}
