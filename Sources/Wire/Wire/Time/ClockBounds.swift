/// What a round trip proves of another clock: the range of milliseconds that, added to the local monotonic clock, give its time.
package struct ClockBounds: Hashable, Sendable {
    package var lower: Int64
    package var upper: Int64

    package init(lower: Int64, upper: Int64) {
        self.lower = lower
        self.upper = upper
    }

    /// The other clock showed `timeMs` between the two local times. Each bound allows a millisecond for rounding.
    package init(_ timeMs: UInt64, sentMs: UInt64, receivedMs: UInt64) {
        let timeMs = Int64(min(timeMs, HybridTime(.max).milliseconds))
        self.init(lower: timeMs - Int64(receivedMs) - 1, upper: timeMs - Int64(sentMs) + 1)
    }

    /// Returns the offset within the bounds that is nearest to an estimate.
    package func nearest(to offsetMs: Int64) -> Int64 { min(max(offsetMs, lower), upper) }
}
