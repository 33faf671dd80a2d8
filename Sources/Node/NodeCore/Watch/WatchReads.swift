import DequeModule
import Wire

/// The keys that a watch has to read. A key has at most one read in flight.
struct WatchReads {
    /// Due times are rounded up to this many milliseconds, so that the replicas' reports of one write share an entry.
    private static let grainMs: UInt64 = 128

    private var queue: Deque<Key> = []
    private var queued: Set<Key> = []
    /// True for a key that has changed again since its read began.
    private var inFlight: [Key: Bool] = [:]
    private var retries = DueKeys()
    private var confirmations = DueKeys()

    /// Keys that may have changed and have no read in flight.
    var backlog: Int { queue.count + retries.count }

    var nextMs: UInt64 { min(retries.nextMs, confirmations.nextMs) }

    func isReading(_ key: Key) -> Bool { inFlight[key] != nil }

    mutating func enqueue(_ key: Key) {
        if isReading(key) {
            inFlight[key] = true
        } else if queued.insert(key).inserted {
            queue.append(key)
        }
    }

    /// Reads a reported key now, and once more when its write has ended: the first read may overtake the write, and the replica
    /// that completes its quorum may not be subscribed. Beyond `keysMax` the oldest second read comes early.
    mutating func enqueueReported(_ key: Key, settledMs: UInt64, keysMax: Int) {
        enqueue(key)
        confirmations.set(key, dueMs: (settledMs / Self.grainMs + 1) * Self.grainMs)
        if confirmations.count > keysMax, let oldest = confirmations.popFirst(dueBy: .max) { enqueue(oldest) }
    }

    /// Returns the next key to read, if there is one and room for it.
    mutating func start(inFlightMax: Int, nowMs: UInt64) -> Key? {
        guard inFlight.count < inFlightMax else { return nil }
        while let key = retries.popFirst(dueBy: nowMs) { enqueue(key) }
        while queue.isEmpty, let key = confirmations.popFirst(dueBy: nowMs) { enqueue(key) }
        guard let key = queue.popFirst() else { return nil }
        queued.remove(key)
        inFlight[key] = false
        return key
    }

    mutating func finish(_ key: Key) {
        if inFlight.removeValue(forKey: key) == true { enqueue(key) }
    }

    mutating func retry(_ key: Key, atMs: UInt64) {
        inFlight[key] = nil
        retries.schedule(key, byMs: atMs)
    }

    /// Drops the reads that a scan replaces. A scan can overtake a write too, so the second reads stay.
    mutating func dropBacklog() { (queue, queued, retries) = ([], [], DueKeys()) }
}
