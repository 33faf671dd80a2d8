/// When something that happens again and again may be said once more: after a pause that doubles each time, and begins again when
/// nothing has been said for long.
package struct RepeatPauses<Subject: Hashable & Sendable>: Sendable {
    private struct Said: Sendable {
        let atMs: UInt64
        let pauseMs: UInt64
    }

    /// What has not come for so many of its pauses is new again.
    private static var pausesRemembered: UInt64 { 4 }

    private let pausesMs: ClosedRange<UInt64>
    private var said: [Subject: Said] = [:]

    /// Nothing has been said yet. The first pause and the longest one, in milliseconds.
    package init(_ pausesMs: ClosedRange<UInt64>) { self.pausesMs = pausesMs }

    /// Whether it may be said at a moment of the monotonic clock.
    package func isDue(_ subject: Subject, nowMs: UInt64) -> Bool {
        said[subject].map { nowMs >= $0.atMs + $0.pauseMs } ?? true
    }

    /// It is said now.
    package mutating func say(_ subject: Subject, nowMs: UInt64) {
        forgetOld(nowMs: nowMs)
        let pauseMs = said[subject].map { min($0.pauseMs * 2, pausesMs.upperBound) } ?? pausesMs.lowerBound
        said[subject] = Said(atMs: nowMs, pauseMs: pauseMs)
    }

    /// Drops what would count as new if it came again.
    package mutating func forgetOld(nowMs: UInt64) {
        for (subject, last) in said where nowMs >= last.atMs + last.pauseMs * Self.pausesRemembered {
            said[subject] = nil
        }
    }
}
