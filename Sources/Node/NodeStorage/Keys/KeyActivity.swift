/// Decides once a second whether so few keys are written that the background can afford to count them and to merge for small gains.
struct KeyActivity {
    private static let idleBytesPerMs: UInt64 = 256

    private var last: (ms: UInt64, appliedBytes: UInt64)?
    private var isIdle = true

    /// Returns whether the node is idle if that has changed, and otherwise nil.
    mutating func measure(appliedBytes: UInt64, nowMs: UInt64) -> Bool? {
        let (sinceMs, before) = last ?? (nowMs, appliedBytes)
        guard last == nil || nowMs >= sinceMs + 1_000 else { return nil }
        last = (nowMs, appliedBytes)
        let wasIdle = exchange(&isIdle, with: appliedBytes - before <= (nowMs - sinceMs) * Self.idleBytesPerMs)
        return isIdle == wasIdle ? nil : isIdle
    }
}
