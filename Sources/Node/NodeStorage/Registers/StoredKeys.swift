import Synchronization
import Wire

/// Says without a read that the database lacks a key. The background builds a `KeyFilter` from the table of tokens after each
/// start, and again when the filter is overfull. Until the first one is complete, every key may be stored.
final class StoredKeys: Sendable {
    private struct State {
        var complete: KeyFilter?
        var building: KeyFilter?
        // The place in the order of tokens at which the build goes on.
        var nextPlace = Int64.min
    }

    /// Tokens of one step of a build: a few milliseconds, for which other work of the background waits.
    private static let tokensPerStep = 8_192
    /// Tokens that are inserted under one lock, for which the node's loop may wait.
    private static let tokensPerLock = 512

    private let state: Mutex<State>
    private let bytesMax: Int

    /// Each of at most two filters takes at most `bytesMax`.
    init(databaseIsEmpty: Bool, bytesMax: Int) {
        self.bytesMax = bytesMax
        state = Mutex(State(complete: databaseIsEmpty ? KeyFilter(expectedKeys: 0, bytesMax: bytesMax) : nil))
    }

    /// False only when the database has no row for the key.
    func mayContain(_ key: Key) -> Bool {
        // The table of tokens leaves out the node's own keys.
        key.isLocal || state.withLock { $0.complete?.mayContain(key.token) ?? true }
    }

    /// Memory of the filter in use; 0 until the first one is complete.
    var bytes: Int { state.withLock { $0.complete?.bytes ?? 0 } }

    /// Whether `build` has work to do.
    var needsBuilding: Bool { state.withLock { $0.building != nil || $0.complete?.isOverfull ?? true } }

    /// Adds a memtable's keys. Call it after they were written, and before the loop drops the memtable.
    func insert(_ memtable: Memtable) {
        let tokens = memtable.entries.compactMap { $0.key.isLocal || $0.state == .empty ? nil : $0.key.token }
        insert(tokens) { state, token in
            state.complete?.insert(token)
            state.building?.insert(token)
        }
    }

    /// Does one step of a build. The writer must be outside a transaction, whose deletions could be rolled back.
    func build(from writer: borrowing MemtableWriter) throws(FlushFailure) {
        if state.withLock({ $0.building == nil }) {
            let filter = KeyFilter(expectedKeys: try writer.keyCount(), bytesMax: bytesMax)
            state.withLock { ($0.building, $0.nextPlace) = (filter, .min) }
        }
        let places = try writer.tokenPlaces(from: state.withLock { $0.nextPlace }, limit: Self.tokensPerStep)
        insert(places.map { UInt64(bitPattern: $0) }) { state, token in state.building?.insert(token) }
        state.withLock { state in
            if places.count == Self.tokensPerStep, let last = places.last, last < .max {
                state.nextPlace = last + 1
            } else {
                state.complete = state.building.take()
            }
        }
    }

    private func insert(_ tokens: [UInt64], with insert: (inout State, UInt64) -> Void) {
        for first in stride(from: 0, to: tokens.count, by: Self.tokensPerLock) {
            state.withLock { state in
                for token in tokens[first..<min(tokens.count, first + Self.tokensPerLock)] { insert(&state, token) }
            }
        }
    }
}
