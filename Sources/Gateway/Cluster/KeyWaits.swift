import NIOCore
import Synchronization
import Wire
import WireTransport

/// The reads that wait for keys to change.
///
/// A put through this gateway wakes them at once, and repeated reads find any other change. A watch of each key would outlast its
/// request at the nodes, and a watch of their prefix would begin with a scan.
final class KeyWaits: Sendable {
    /// Below the 12 s after which the HAProxy configuration of every release gives up.
    static let waitMsMax = 10_000
    /// The keys of all waiting reads together.
    static let keysMax = 65_536
    /// A pause is a tenth of the wait so far, within these bounds.
    private static let pausesMs: ClosedRange<UInt64> = 5...100
    /// Pauses grow so that one client's repeated reads stay below this many keys per millisecond. A KiB of values counts as a key.
    private static let loadPerMs = 5

    private struct State {
        var wakers: [Key: [UInt64: AsyncStream<Void>.Continuation]] = [:]
        /// The keys and KiB that each client's requests read again.
        var loads: [String: Int] = [:]
        var lastID: UInt64 = 0
    }

    /// What one read has found.
    enum Finding<Value: Sendable> {
        case changed(Value)
        case unchanged(valueBytes: Int)
    }

    private let slots: ClientSlots
    private let state = Mutex(State())
    /// Spares writers the lock while no read waits.
    private let count = Atomic(0)

    init(clientPercent: Int) {
        slots = ClientSlots("awaited keys", capacity: Self.keysMax, clientPercent: clientPercent)
    }

    /// Call it after the keys were written.
    func wake(_ keys: some Sequence<Key>) {
        guard count.load(ordering: .sequentiallyConsistent) > 0 else { return }
        for waker in state.withLock({ state in keys.compactMap { state.wakers[$0]?.values } }).joined() {
            waker.yield()
        }
    }

    /// Repeats `read` until it finds a change. Returns nil after `waitMs`, or when the task is cancelled.
    func firstChange<Value>(
        of keys: [Key], waitMs: UInt64, for call: Call, _ read: () async throws -> Finding<Value>
    ) async throws -> Value? {
        let slot = try slots.acquire(for: call, count: keys.count)
        let (wakes, waker) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let (id, beganMs) = (add(waker, for: keys), SystemClock.monotonicMs)
        var (load, iterator) = (0, wakes.makeAsyncIterator())
        defer {
            remove(id, for: keys)
            _ = changeLoad(of: call.identity.name, by: -load)
            slot.release()
        }
        while true {
            let before = load
            switch try await read() {
            case .changed(let value): return value
            case .unchanged(let bytes): load = keys.count + bytes >> 10
            }
            let total = changeLoad(of: call.identity.name, by: load - before)
            let waitedMs = min(waitMs, SystemClock.monotonicMs - beganMs)
            let pauseMs = max(
                min(waitedMs / 10, Self.pausesMs.upperBound), Self.pausesMs.lowerBound, UInt64(total / Self.loadPerMs))
            let timer = call.channel.eventLoop.scheduleTask(in: .milliseconds(Int64(min(pauseMs, waitMs - waitedMs)))) {
                _ = waker.yield()
            }
            defer { timer.cancel() }
            guard await iterator.next() != nil, SystemClock.monotonicMs < beganMs + waitMs else { return nil }
        }
    }

    private func add(_ waker: AsyncStream<Void>.Continuation, for keys: [Key]) -> UInt64 {
        count.add(1, ordering: .sequentiallyConsistent)
        return state.withLock { state in
            let id = state.lastID + 1
            state.lastID = id
            for key in keys { state.wakers[key, default: [:]][id] = waker }
            return id
        }
    }

    private func remove(_ id: UInt64, for keys: [Key]) {
        count.subtract(1, ordering: .sequentiallyConsistent)
        state.withLock { state in
            for key in keys {
                state.wakers[key]?[id] = nil
                if state.wakers[key]?.isEmpty == true { state.wakers[key] = nil }
            }
        }
    }

    /// Returns the client's new load.
    private func changeLoad(of client: String, by change: Int) -> Int {
        state.withLock { state in
            let total = state.loads[client, default: 0] + change
            state.loads[client] = total > 0 ? total : nil
            return total
        }
    }
}
