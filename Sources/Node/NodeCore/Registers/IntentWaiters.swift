import DequeModule
import Wire

/// The operations that wait for a transaction to release their key. They wait outside `KeyQueue`, which the release needs.
///
/// Writers are woken one at a time, the oldest request first. This is about fairness only: each looks for an intent again.
///
/// A compare-and-set that waits for a transaction is then refused, because the version has changed. Its retry would wait for the next
/// one, and so on for ever. So once after each transaction the key is reserved for such a retry.
struct IntentWaiters {
    /// The intent that a key's writers wait for.
    struct Holder {
        let intent: Intent
        /// When this node learnt of it, by the monotonic clock.
        let sinceMs: UInt64
    }

    /// After an unused reservation there is none for this many times its length, so transactions keep most of the time.
    private static let penaltyFactor: UInt64 = 4

    private struct Line {
        /// Only a write that expects this version runs before `untilMs`.
        var reservation: (version: Ballot, sinceMs: UInt64, untilMs: UInt64)?
        /// Whether a transaction has held the key since the last reservation.
        var owesTurn = false
        var holder: Holder?
        /// The writer that was woken and is still running.
        var active: OperationID?
        var writers: Deque<(id: OperationID, sinceMs: UInt64)> = []
        var readers: Deque<OperationID> = []
        /// When the holder was last confirmed; nil during a probe.
        var probedMs: UInt64? = 0
    }

    private var lines: [Key: Line] = [:]
    /// When the keys with an unused reservation may have the next one. This outlasts a line, which ends with its last waiter.
    private var reservesFromMs: [Key: UInt64] = [:]

    var isEmpty: Bool { lines.isEmpty }

    func holder(of key: Key) -> Holder? { lines[key]?.holder }

    func writers(of key: Key) -> [OperationID] { lines[key]?.writers.map(\.id) ?? [] }

    /// Whether a writer would overtake others.
    func mustWait(_ id: OperationID, on key: Key) -> Bool {
        lines[key].map { $0.active != id && ($0.active != nil || !$0.writers.isEmpty || !$0.readers.isEmpty) } ?? false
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
            if intent != nil { lines[key]?.owesTurn = true }
        }
        lines[key]?.probedMs = nowMs
    }

    func readers(of key: Key) -> Deque<OperationID> { lines[key]?.readers ?? [] }

    /// Keeps the waiting writers back for the retry of a write that was refused and told of `version`.
    mutating func reserve(_ key: Key, at version: Ballot, forMs: UInt64, nowMs: UInt64) {
        guard let line = lines[key], line.owesTurn, !line.writers.isEmpty, nowMs >= reservesFromMs[key] ?? 0 else {
            return
        }
        lines[key]?.owesTurn = false
        lines[key]?.reservation = (version, nowMs, nowMs + forMs)
    }

    /// Makes a write the active one if the key is reserved for the version that it expects.
    mutating func claimReservation(of key: Key, at version: Ballot, by id: OperationID) -> Bool {
        guard lines[key]?.reservation?.version == version, lines[key]?.active == nil else { return false }
        lines[key]?.reservation = nil
        lines[key]?.active = id
        return true
    }

    /// Ends a reservation that is overdue, and returns the writer to wake.
    mutating func expireReservation(of key: Key, nowMs: UInt64) -> OperationID? {
        guard let reservation = lines[key]?.reservation, nowMs >= reservation.untilMs else { return nil }
        lines[key]?.reservation = nil
        reservesFromMs = reservesFromMs.filter { $0.value > nowMs }
        reservesFromMs[key] = nowMs + Self.penaltyFactor * (reservation.untilMs - reservation.sinceMs)
        return activateWriter(on: key)
    }

    /// The writer to wake, if the key seems free.
    mutating func activateWriter(on key: Key) -> OperationID? {
        guard lines[key]?.holder == nil, lines[key]?.active == nil, lines[key]?.reservation == nil,
            let next = lines[key]?.writers.popFirst()
        else {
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
