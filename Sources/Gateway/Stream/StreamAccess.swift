import NIOCore
import StormoClient
import Synchronization

/// The right of streams to go on. Streams that were opened with the same credentials share one, so a delivery checks it once.
final class StreamAccess: Hashable, Sendable {
    /// Most checks are answered from memory, but that of a session may ask the cluster.
    private static let checksAtOnce = 64

    /// Throws if the streams must end.
    let check: @Sendable () async throws -> Void

    init(check: @escaping @Sendable () async throws -> Void) { self.check = check }

    static func == (left: StreamAccess, right: StreamAccess) -> Bool { left === right }
    func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

    /// Checks them all, and returns those that have failed.
    static func findLost(among accesses: [StreamAccess]) async -> Set<StreamAccess> {
        if accesses.count == 1 { return (try? await accesses[0].check()) == nil ? [accesses[0]] : [] }
        let share = max(1, (accesses.count + checksAtOnce - 1) / checksAtOnce)
        let parts = stride(from: 0, to: accesses.count, by: share).map { accesses[$0...].prefix(share) }
        let lost = await pipelined(parts, inFlightMax: checksAtOnce) { part -> [StreamAccess] in
            var lost: [StreamAccess] = []
            for access in part { do { try await access.check() } catch { lost.append(access) } }
            return lost
        }
        return Set(lost.joined())
    }
}

/// The accesses of the open streams. It also checks those with grants while their streams are silent.
final class StreamAccesses: Sendable {
    /// Everything that the verdict on a stream depends on.
    struct Key: Hashable, Sendable {
        let route: String
        let client: String?
        let grants: Grants?
        let isTrusted: Bool?
        /// The headers and the ticket that prove the client.
        let secrets: [String?]
    }

    private struct Entry {
        let access: StreamAccess
        var channels: [ObjectIdentifier: any Channel] = [:]
    }

    private let pauseMs: UInt64
    private let state = Mutex((entries: [Key: Entry](), isReviewing: false))

    init(pauseMs: UInt64) { self.pauseMs = pauseMs }

    /// Returns the access of a new stream, which must be removed again. `check` is used unless the key has one already.
    func add(_ channel: any Channel, for key: Key, check: @escaping @Sendable () async throws -> Void) -> StreamAccess {
        state.withLock { state in
            let access = state.entries[key]?.access ?? StreamAccess(check: check)
            state.entries[key, default: Entry(access: access)].channels[ObjectIdentifier(channel)] = channel
            if key.grants != nil, !exchange(&state.isReviewing, with: true) { Task.detached { await self.review() } }
            return access
        }
    }

    func remove(_ channel: any Channel, for key: Key) {
        state.withLock { state in
            state.entries[key]?.channels[ObjectIdentifier(channel)] = nil
            if state.entries[key]?.channels.isEmpty == true { state.entries[key] = nil }
        }
    }

    /// Returns when no stream has grants.
    private func review() async {
        while true {
            try? await Task.sleep(for: .milliseconds(pauseMs))
            let granted = state.withLock { state in
                let granted = state.entries.compactMap { $0.key.grants == nil ? nil : $0.value.access }
                state.isReviewing = !granted.isEmpty
                return granted
            }
            guard !granted.isEmpty else { return }
            let lost = await StreamAccess.findLost(among: granted)
            guard !lost.isEmpty else { continue }
            let channels = state.withLock { $0.entries.values.filter { lost.contains($0.access) }.map(\.channels) }
            for channel in channels.flatMap(\.values) { channel.close(promise: nil) }
        }
    }
}
