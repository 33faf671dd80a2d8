/// Spaces the attempts of all partitions at one receiver while it fails. Times are monotonic milliseconds.
///
/// The pause is a quarter of the time since the failures began, so it grows exponentially however many partitions retry.
package struct DeliveryPace: Sendable {
    private static let pausesMs: ClosedRange<UInt64> = 500...300_000
    /// A record that has failed for this long becomes a dead letter.
    private static let patienceMs: UInt64 = 86_400_000

    private var failingSinceMs: UInt64?
    private var nextTurnMs: UInt64 = 0
    /// The end of the pause that the receiver has asked for.
    private var requestedMs: UInt64 = 0
    /// By partition, the record that is being retried.
    private var retried: [UInt32: (offset: UInt64, sinceMs: UInt64, attempts: Int)] = [:]

    package init() {}

    /// Returns whether an attempt may start now, and if so reserves the turn.
    package mutating func takeTurn(nowMs: UInt64) -> Bool {
        guard nowMs >= max(nextTurnMs, requestedMs) else { return false }
        postpone(nowMs: nowMs)
        return true
    }

    /// Ends the backoff.
    package mutating func recordSuccess() { (failingSinceMs, nextTurnMs) = (nil, 0) }

    /// Returns the number of the record's attempts if this was its last.
    package mutating func recordFailure(partition: UInt32, offset: UInt64, retry: DeliveryFailure.Retry, nowMs: UInt64)
        -> Int?
    {
        var record =
            retried[partition].flatMap { $0.offset == offset ? $0 : nil } ?? (
                offset: offset, sinceMs: nowMs, attempts: 0
            )
        record.attempts += 1
        retried[partition] = record
        guard case .after(let pauseMs) = retry else { return record.attempts }
        (failingSinceMs, requestedMs) = (failingSinceMs ?? nowMs, max(requestedMs, nowMs + pauseMs))
        postpone(nowMs: nowMs)
        return nowMs - record.sinceMs >= Self.patienceMs ? record.attempts : nil
    }

    private mutating func postpone(nowMs: UInt64) {
        guard let failingSinceMs else { return }
        nextTurnMs = nowMs + min(max((nowMs - failingSinceMs) / 4, Self.pausesMs.lowerBound), Self.pausesMs.upperBound)
    }
}
