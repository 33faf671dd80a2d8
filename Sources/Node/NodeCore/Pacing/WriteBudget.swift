/// Two token buckets that hold client writes to the rate of a flush that has fallen behind.
///
/// The shared bucket pays for everything that the node stores, also as a replica for other coordinators. So the clients of
/// the slowest node wait, and with them the load that they put on it through other nodes.
struct WriteBudget {
    /// The longest time of which unused budget is kept, in milliseconds.
    private static let burstMs = 50
    /// The longest time of which debt is kept, in milliseconds.
    private static let debtMs = 500
    /// Small writes have one part in so many of the rate to themselves, so that leases are renewed beside bulk writes.
    private static let smallShare = 16

    private let excessBytesMax: Int
    private var sharedBytes = 0
    private var smallBytes = 0
    // Spent on writes that the store has not applied yet.
    private var prepaidBytes = 0
    // Nil while the flush keeps up.
    private var last: (ms: UInt64, appliedBytes: UInt64)?

    /// The shared rate falls to zero as the newest memtable's excess approaches `excessBytesMax`.
    init(excessBytesMax: Int) { self.excessBytesMax = max(1, excessBytesMax) }

    /// Whether a write of any size may start. It may overdraw the budget.
    var isAvailable: Bool { last == nil || sharedBytes > 0 }

    /// Adds the budget of the time that has passed, and charges what was applied meanwhile.
    mutating func update(_ pressure: WritePressure, nowMs: UInt64) {
        guard let rate = pressure.flushBytesPerSecond else {
            last = nil
            return
        }
        defer { last = (nowMs, pressure.appliedBytes) }
        let headroom = 1 - min(1, Double(pressure.excessBytes) / Double(excessBytesMax))
        let sharedRate = Int(Double(rate) * headroom)
        let sharedMax = sharedRate * Self.burstMs / 1_000
        let smallRate = rate / Self.smallShare
        let smallMax = smallRate * Self.burstMs / 1_000
        guard let last else {
            (sharedBytes, smallBytes, prepaidBytes) = (sharedMax, smallMax, 0)
            return
        }
        let elapsedMs = Int(min(nowMs - last.ms, 60_000))
        let applied = Int(clamping: pressure.appliedBytes - last.appliedBytes)
        let prepaid = min(prepaidBytes, applied)
        prepaidBytes -= prepaid
        sharedBytes += sharedRate * elapsedMs / 1_000 - (applied - prepaid)
        sharedBytes = max(-rate * Self.debtMs / 1_000, min(sharedBytes, sharedMax))
        smallBytes = min(smallBytes + smallRate * elapsedMs / 1_000, smallMax)
    }

    /// Charges a write that starts.
    mutating func spend(_ bytes: Int) {
        guard last != nil else { return }
        sharedBytes -= bytes
        prepaidBytes += bytes
    }

    /// Charges a small write to the share of small writes. Returns false when that is used up.
    mutating func spendSmall(_ bytes: Int) -> Bool {
        guard last != nil else { return true }
        guard smallBytes > 0 else { return false }
        smallBytes -= bytes
        return true
    }
}
