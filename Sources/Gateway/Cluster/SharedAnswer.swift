import Synchronization
import WireTransport

/// An answer that costs something to find, and that many may want at the same time: it is found once, and repeated for a moment.
/// Who asks meanwhile waits for the one that is being found.
final class SharedAnswer<Value: Sendable>: Sendable {
    private struct State {
        var last: (value: Value, atMs: UInt64, number: Int)?
        var finding: Task<Value, any Error>?
        /// How many searches have begun, which is the number of the latest.
        var begunCount = 0
    }

    /// The pause between two searches for ``freshValue()``, in ms. It bounds the work that any number of callers can cause.
    private static var pauseMs: UInt64 { 20 }

    private let maxAgeMs: UInt64
    private let keepsLast: Bool
    private let find: @Sendable (_ earlier: Value?) async throws -> Value
    private let state = Mutex(State())

    /// Repeats an answer for `maxAgeMs`, and with `keepsLast` for as long as no other one can be found.
    convenience init(maxAgeMs: UInt64, keepsLast: Bool = false, _ find: @escaping @Sendable () async throws -> Value) {
        self.init(maxAgeMs: maxAgeMs, keepsLast: keepsLast, updating: { _ in try await find() })
    }

    /// The same for an answer that builds on the one before.
    init(maxAgeMs: UInt64, keepsLast: Bool, updating find: @escaping @Sendable (Value?) async throws -> Value) {
        self.maxAgeMs = maxAgeMs
        self.keepsLast = keepsLast
        self.find = find
    }

    /// The last answer, however old.
    var latest: Value? { state.withLock { $0.last?.value } }

    /// The answer where it need not be found; nil otherwise.
    var known: Value? {
        let nowMs = SystemClock.monotonicMs
        return state.withLock { state in state.last.flatMap { nowMs < $0.atMs + maxAgeMs ? $0.value : nil } }
    }

    /// The answer, at most a moment old. Throws what finding it has thrown.
    func value() async throws -> Value { try await value(maxAgeMs: maxAgeMs).value }

    /// The answer of a search that begins after this call.
    func freshValue() async throws -> Value {
        let begunCount = state.withLock(\.begunCount)
        while true {
            let (value, number) = try await value(maxAgeMs: min(maxAgeMs, Self.pauseMs))
            if number > begunCount { return value }
            try await Task.sleep(for: .milliseconds(Self.pauseMs))
        }
    }

    private func value(maxAgeMs: UInt64) async throws -> (value: Value, number: Int) {
        let nowMs = SystemClock.monotonicMs
        let (known, finding, number) = state.withLock { state -> (Value?, Task<Value, any Error>?, Int) in
            if let last = state.last, nowMs < last.atMs + maxAgeMs { return (last.value, nil, last.number) }
            if state.finding == nil {
                state.finding = Task { [earlier = state.last?.value] in try await find(earlier) }
                state.begunCount += 1
            }
            return (nil, state.finding, state.begunCount)
        }
        if let known { return (known, number) }
        guard let finding else { return (try await find(latest), number) }
        defer { state.withLock { if $0.finding == finding { $0.finding = nil } } }
        let value: Value
        do { value = try await finding.value } catch {
            guard keepsLast, let last = latest else { throw error }
            value = last
        }
        state.withLock { if number >= $0.last?.number ?? 0 { $0.last = (value, SystemClock.monotonicMs, number) } }
        return (value, number)
    }
}
