import Wire

/// A replica as its primary sees it.
struct FollowerProgress {
    let node: NodeID
    /// The log that it last answered for.
    var logID: LogID = 0
    /// The durable end of what agrees with the primary's log, acknowledged in this epoch under that log.
    var acknowledged: Offset = 0
    /// What is shipped next.
    var next: Offset
    /// Bytes shipped and not acknowledged.
    var inFlightBytes = 0
    /// Whether the place where the logs agree is still being looked for: one append at a time.
    var isProbing = true
    var lastSentMs: UInt64 = 0
    var lastAnsweredMs: UInt64
    /// Since when an answer is expected: the first append after the last answer, or the end of a rest.
    var askedMs: UInt64?
    /// What the last append said, and since when all appends have said that.
    var announced: (highWatermark: Offset, firstOffset: Offset, sinceMs: UInt64) = (.max, 0, 0)
    /// Whether its heartbeats are suspended (`PartitionReplicas.mayRest`).
    var isResting = false
    /// An end that was durable on the primary at a time, and that this follower has not acknowledged since.
    private(set) var owed: (end: Offset, sinceMs: UInt64)?

    /// Renews `owed` once it is acknowledged.
    mutating func measureLag(behind durableEnd: Offset, nowMs: UInt64) {
        guard owed.map({ acknowledged >= $0.end }) ?? true else { return }
        owed = acknowledged < durableEnd ? (durableEnd, nowMs) : nil
    }

    /// Whether it has not answered for `timeoutMs`, although it was asked.
    func isSilent(for timeoutMs: UInt64, nowMs: UInt64) -> Bool { !isResting && nowMs >= lastAnsweredMs + timeoutMs }

    /// Ends a rest. Its silence counts from now on.
    mutating func wake(nowMs: UInt64) {
        guard isResting else { return }
        (isResting, lastAnsweredMs, askedMs) = (false, nowMs, nowMs)
    }

    /// Appends in flight may be lost, so the search for the offset where the logs agree begins again at `end`.
    mutating func restartProbing(at end: Offset, nowMs: UInt64) {
        (next, inFlightBytes, isProbing, lastSentMs) = (end, 0, true, 0)
        // A follower that has restarted has to see the heartbeats again before it expects silence.
        announced.sinceMs = nowMs
    }

    mutating func recordSent(_ append: Append, nowMs: UInt64) {
        wake(nowMs: nowMs)
        if let last = append.batches.last { next = last.endOffset }
        inFlightBytes += append.batches.reduce(0) { $0 + $1.encodedCount }
        lastSentMs = nowMs
        askedMs = askedMs ?? nowMs
        if announced.highWatermark != append.highWatermark || announced.firstOffset != append.firstOffset {
            announced = (append.highWatermark, append.firstOffset, nowMs)
        }
    }

    /// The follower has what the primary has up to `end`, which is within the primary's log.
    mutating func take(acknowledged end: Offset) {
        let before = acknowledged
        acknowledged = max(before, end)
        if isProbing {
            isProbing = false
            // What was acknowledged before need not be sent again, however late the answer is; and what is in flight is
            // always above it, so that it is sent again when it was lost.
            next = acknowledged
            inFlightBytes = 0
        }
        if acknowledged >= next {
            // A late answer may be ahead of what is sent: what is there already need not be sent, and would count as in flight
            // for ever when its answer is lost.
            next = acknowledged
            inFlightBytes = 0
        } else if acknowledged > before, next > before {
            // In proportion: the sizes of the batches between are not remembered.
            inFlightBytes = Int(Double(inFlightBytes) * Double(next - acknowledged) / Double(next - before))
        }
    }
}
