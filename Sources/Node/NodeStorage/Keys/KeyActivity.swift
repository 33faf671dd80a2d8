/// Decides whether so few keys are written, and so few read from the disk, that the background can afford to count them and to merge for
/// small gains. Writes are judged once a second. Reads end the idle time at once, because they would queue behind the background's.
struct KeyActivity {
    private static let idleBytesPerMs: UInt64 = 256
    private static let idleLookupsPerSecond: UInt64 = 32

    private var last: (ms: UInt64, appliedBytes: UInt64, lookups: UInt64)?
    private var isWriting = false
    /// Whether requests keep the disk busy with lookups.
    private(set) var isReading = false

    private var isIdle: Bool { !isWriting && !isReading }

    /// Returns whether the node is idle if that has changed, and otherwise nil. Both counts are totals since the start.
    mutating func measure(appliedBytes: UInt64, lookups: UInt64, nowMs: UInt64) -> Bool? {
        let wasIdle = isIdle
        let (sinceMs, bytesBefore, lookupsBefore) = last ?? (nowMs, appliedBytes, lookups)
        let hasManyLookups = lookups - lookupsBefore > Self.idleLookupsPerSecond
        if last == nil || nowMs >= sinceMs + 1_000 {
            last = (nowMs, appliedBytes, lookups)
            isWriting = appliedBytes - bytesBefore > (nowMs - sinceMs) * Self.idleBytesPerMs
            isReading = hasManyLookups
        } else if hasManyLookups {
            isReading = true
        }
        return isIdle == wasIdle ? nil : isIdle
    }
}
