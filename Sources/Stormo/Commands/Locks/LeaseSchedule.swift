import Wire

/// When to renew a lease and when to stop the command that relies on it. All times are milliseconds of a monotonic clock.
struct LeaseSchedule: Sendable {
    /// A shorter lease would leave no time for a renewal after the margin for clock drift.
    static let ttlMsRange = 2_000...WireLimits.leaseMsRange.upperBound
    /// Time for SIGKILL to take effect.
    private static let killMs: UInt64 = 100

    let ttlMs: UInt64
    /// How far two clocks of the cluster may differ.
    let driftMs: UInt64
    /// A time before the request that began or last renewed the lease.
    var sinceMs: UInt64

    var renewAtMs: UInt64 { sinceMs + ttlMs / 4 }
    /// The time between SIGTERM and SIGKILL.
    var graceMs: UInt64 { min(GuardCore.graceMs, ttlMs / 8) }
    /// When the command gets SIGTERM if no renewal has succeeded.
    var terminateAtMs: UInt64 { killAtMs - min(killAtMs, graceMs) }
    /// When the command gets SIGKILL: before any node can consider the lease over.
    var killAtMs: UInt64 { sinceMs + ttlMs - min(ttlMs, driftMs + Self.killMs) }
}
