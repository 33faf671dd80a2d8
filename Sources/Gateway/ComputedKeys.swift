package import Wire

/// Keys whose values an application computes when they are read over HTTP. Nobody can write them.
package protocol ComputedKeys: Sendable {
    /// Whether this key is one of them.
    func contains(_ key: Key) -> Bool
    /// The value of a key that is one of them: JSON.
    func value(of key: Key) async throws -> [UInt8]
    /// Whether this key, which anybody can write, may stand for a value that is kept elsewhere.
    func mayReplace(_ key: Key) -> Bool
    /// The value that stands for what is stored under such a key: JSON; nil to leave it as it is.
    func replacement(of key: Key) async throws -> [UInt8]?
    /// Whether a transaction may use such a key all the same. It sees only what is stored under it.
    func allowsTransactions(on key: Key) -> Bool
    /// Throws when a value makes no sense to the application under a key that it reads.
    func check(_ value: [UInt8], for key: Key) throws(Problem)
}

extension ComputedKeys {
    /// No key does.
    package func mayReplace(_ key: Key) -> Bool { false }
    /// Every value is left as it is.
    package func replacement(of key: Key) async throws -> [UInt8]? { nil }
    /// No transaction may.
    package func allowsTransactions(on key: Key) -> Bool { false }
    /// Everything makes sense.
    package func check(_ value: [UInt8], for key: Key) throws(Problem) {}
}

extension [any ComputedKeys] {
    /// Whether the value of a key may be another than the stored one.
    func mayCompute(_ key: Key) -> Bool { contains { $0.contains(key) || $0.mayReplace(key) } }

    /// The value of a key; nil when it is the stored one.
    func value(of key: Key) async throws -> [UInt8]? {
        if let owner = first(where: { $0.contains(key) }) { return try await owner.value(of: key) }
        return try await first { $0.mayReplace(key) }?.replacement(of: key)
    }

    /// Refuses what an application could not read.
    func check(_ value: [UInt8], for key: Key) throws(Problem) {
        for owner in self { try owner.check(value, for: key) }
    }

    /// Refuses to write what is computed.
    func refuseWrite(to key: Key) throws(Problem) {
        guard contains(where: { $0.contains(key) }) else { return }
        throw .conflict("computed_key", "\(key) is computed when it is read and cannot be written")
    }

    /// A version that changes when the value does.
    static func version(of value: [UInt8]) -> String { "computed-\(Hex.fixed(XXH64.hash(value)))" }
}
