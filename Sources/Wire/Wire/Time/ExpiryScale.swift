/// Converts expiries as nodes store them into the times of day at which they end.
package struct ExpiryScale: Sendable {
    private let leadMs: Int64
    private let steps: TimeSteps

    /// With the defaults, expiries stay as they are.
    package init(leadMs: Int64 = 0, steps: TimeSteps = TimeSteps()) { (self.leadMs, self.steps) = (leadMs, steps) }

    /// Without a version, the expiry counts as set just now.
    package func timeOfDayMs(of expiryMs: UInt64, setBy version: Ballot?) -> UInt64 {
        steps.endMs(of: expiryMs, setAtMs: version?.time.milliseconds ?? .max).less(leadMs)
    }

    /// Whether a converted expiry is that of a write with this version and time to live. The time to live counts from when a node
    /// took the write, which is near its version's time.
    package func isLifetime(_ ttlMs: UInt64?, of version: Ballot, endingAtMs endMs: UInt64?, driftMaxMs: UInt64) -> Bool
    {
        guard let ttlMs, let endMs else { return ttlMs == nil && endMs == nil }
        let dueMs = version.time.milliseconds + ttlMs
        return timeOfDayMs(of: dueMs - min(dueMs, driftMaxMs), setBy: version) <= endMs
            && endMs <= timeOfDayMs(of: dueMs + driftMaxMs, setBy: version)
    }
}
