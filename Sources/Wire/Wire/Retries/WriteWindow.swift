/// The stamps with which the first attempt at a write may be sent to a node. Its effect is therefore later than the window's start, and
/// a retry can wait until it is certain.
package struct WriteWindow: Hashable, Sendable {
    /// Long enough for a request to reach a gateway. A retry waits this long.
    package static let lengthMs: UInt64 = 1_500

    /// The last time before the window.
    package let start: HybridTime

    package init(after start: HybridTime) { self.start = start }

    /// Whether a request with this stamp may be sent.
    package func contains(_ stamp: HybridTime) -> Bool {
        stamp > start
            && (stamp.milliseconds <= start.milliseconds + Self.lengthMs || RetryMutation.writeWindowNeverCloses.isOn)
    }

    /// A serial read that is stamped after this millisecond settles every bounded write of the window.
    package var settledMs: UInt64 {
        start.milliseconds + FrameHeader.versionBoundMs
            + (RetryMutation.retryReadsInsideWindow.isOn ? 0 : Self.lengthMs)
    }
}
