/// Whether the requests for a source of streams have failed for so long that their clients should try another gateway.
struct SourceHealth: Sendable {
    private var servedMs: UInt64
    /// How long the present run of failures had lasted at its latest one, in ms.
    private(set) var failedForMs: UInt64 = 0
    private var failingSinceMs: UInt64?

    init(nowMs: UInt64) { servedMs = nowMs }

    mutating func recordSuccess(nowMs: UInt64) { self = SourceHealth(nowMs: nowMs) }

    /// - Parameter waitMs: how long a request waits for news. It is overdue only after that.
    mutating func recordFailure(waitMs: UInt32, nowMs: UInt64) {
        let sinceMs = failingSinceMs ?? min(nowMs, servedMs + UInt64(waitMs))
        (failingSinceMs, failedForMs) = (sinceMs, nowMs - sinceMs)
    }
}
