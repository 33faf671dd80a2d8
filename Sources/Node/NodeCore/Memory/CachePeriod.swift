/// Tells a cache when to drop what it has not used lately, so that it does not stay as large as on its busiest day.
struct CachePeriod {
    private var endMs: UInt64?

    /// Returns true once in `CoreLimits.Memory.cachePeriodMs`.
    mutating func hasEnded(_ context: NodeContext) -> Bool {
        guard context.nowMs >= endMs ?? 0 else { return false }
        return exchange(&endMs, with: context.nowMs + context.limits.memory.cachePeriodMs) != nil
    }
}
