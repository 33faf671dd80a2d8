import Claims
import StormoClient
import Wire

/// Gives a key a new time to live. The outcome is nil if there is no such key.
struct KeyTouch: RetriableWrite {
    let client: StormoClient
    let key: Key
    let ttlMs: UInt64?

    var needsNamedID: Bool { false }

    func perform(number: UInt64?) async throws -> VersionedValue? { try await client.touch(key, ttlMs: ttlMs) }

    func resume(_ resumption: Resumption, number: UInt64?) async throws -> VersionedValue? {
        let cell = try await client.cell(of: key, consistency: .serial)
        let stored = VersionedValue(cell)
        let isTouched = stored.map { client.hasLifetime($0, ofMs: ttlMs) } == true
        switch resumption.verdict(on: cell?.version, holdsEffect: isTouched) {
        case .unchanged: return try await perform(number: number)
        case .done: return stored
        case .unknown: throw Problem.unfinished
        }
    }

    func performFirst(_ id: WriteID, name: UInt64) async throws -> VersionedValue? {
        try await client.touch(key, ttlMs: ttlMs, within: id.window)
    }

    func retry(_ id: WriteID, name: UInt64, _ resumption: Resumption?) async throws -> VersionedValue? {
        try await client.waitUntilSettled(id.window)
        return try await resume(Resumption(since: Ballot(time: id.window.start, node: .none)), number: nil)
    }
}
