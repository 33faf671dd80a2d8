import DequeModule
import Wire

/// The operations that wait for a transaction to release their key. They wait outside `KeyQueue`, which the release needs.
///
/// Writers are woken one at a time, the oldest request first. This is about fairness only: each looks for an intent again.
struct IntentWaiters {
    /// The intent that a key's writers wait for.
    struct Holder {
        let intent: Intent
        /// When this node learnt of it, by the monotonic clock.
        let sinceMs: UInt64
    }

    private struct Line {
        var holder: Holder?
        /// The writer that was woken and is still running.
        var active: OperationID?
        var writers: Deque<(id: OperationID, sinceMs: UInt64)> = []
        var readers: Deque<OperationID> = []
        /// When the holder was last confirmed; nil during a probe.
        var probedMs: UInt64? = 0
    }

    private var lines: [Key: Line] = [:]

    var isEmpty: Bool { lines.isEmpty }

    func holder(of key: Key) -> Holder? { lines[key]?.holder }

    func writers(of key: Key) -> [OperationID] { lines[key]?.writers.map(\.id) ?? [] }

    /// Whether a writer would overtake others.
    func mustWait(_ id: OperationID, on key: Key) -> Bool {
        lines[key].map { $0.active != id && ($0.active != nil || !$0.writers.isEmpty) } ?? false
    }

    mutating func add(reader id: OperationID, on key: Key) { lines[key, default: Line()].readers.append(id) }

    mutating func add(writer id: OperationID, sinceMs: UInt64, on key: Key) {
        let place = lines[key]?.writers.lastIndex { $0.sinceMs <= sinceMs }.map { $0 + 1 } ?? 0
        lines[key, default: Line()].writers.insert((id, sinceMs), at: place)
        if lines[key]?.active == id { lines[key]?.active = nil }
    }

    mutating func remove(_ id: OperationID, on key: Key) {
        guard var line = lines.removeValue(forKey: key) else { return }
        if line.active == id {
            line.active = nil
        } else if let index = line.readers.firstIndex(of: id) {
            line.readers.remove(at: index)
        } else if let index = line.writers.firstIndex(where: { $0.id == id }) {
            line.writers.remove(at: index)
        }
        if line.active != nil || !line.writers.isEmpty || !line.readers.isEmpty { lines[key] = line }
    }

    mutating func setHolder(_ intent: Intent?, of key: Key, nowMs: UInt64) {
        if lines[key]?.holder?.intent != intent {
            lines[key]?.holder = intent.map { Holder(intent: $0, sinceMs: nowMs) }
        }
        lines[key]?.probedMs = nowMs
    }

    func readers(of key: Key) -> Deque<OperationID> { lines[key]?.readers ?? [] }

    /// The writer to wake, if the key seems free.
    mutating func activateWriter(on key: Key) -> OperationID? {
        guard lines[key]?.holder == nil, lines[key]?.active == nil, let next = lines[key]?.writers.popFirst() else {
            return nil
        }
        lines[key]?.active = next.id
        return next.id
    }

    /// Whether the holder is due to be confirmed. It is not again until `setHolder` is called.
    mutating func beginProbe(of key: Key, pauseMs: UInt64, nowMs: UInt64) -> Bool {
        guard let probedMs = lines[key]?.probedMs, nowMs >= probedMs + pauseMs else { return false }
        lines[key]?.probedMs = nil
        return true
    }
}
