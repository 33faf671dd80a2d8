/// Tells the node when its caches drop what they have not used lately, so that none stays as large as on its busiest day.
struct CachePeriod {
    private var endMs: UInt64?

    /// Returns true once in `CoreLimits.Memory.cachePeriodMs`.
    mutating func hasEnded(_ context: NodeContext) -> Bool {
        guard context.nowMs >= endMs ?? 0 else { return false }
        return exchange(&endMs, with: context.nowMs + context.limits.memory.cachePeriodMs) != nil
    }
}
