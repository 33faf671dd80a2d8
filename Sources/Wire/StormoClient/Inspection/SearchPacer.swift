import Synchronization
import WireTransport

/// Limits all searches of a process together to a share of the time, so that they leave the cluster to other clients.
package final class SearchPacer: Sendable {
    /// The time that one unit of work is spread over.
    private static let stretch: UInt64 = 12
    /// How far the work may run ahead of its share, in nanoseconds, so that a short search never waits.
    private static let burstNs: UInt64 = 1_000_000_000
    /// The most that later searches wait for earlier ones, in nanoseconds. A stalled read is no work.
    private static let debtNsMax: UInt64 = 2_000_000_000

    /// When the work so far is paid for, on the monotonic clock.
    private let paidNs = Mutex<UInt64>(0)

    package init() {}

    /// Counts work, and returns how long the search must pause, in nanoseconds.
    package func charge(workNs: UInt64, nowNs: UInt64) -> UInt64 {
        paidNs.withLock { paidNs in
            let startNs = max(paidNs, nowNs - min(nowNs, workNs))
            paidNs = min(startNs + workNs * Self.stretch, nowNs + Self.debtNsMax)
            return paidNs - min(paidNs, nowNs + Self.burstNs)
        }
    }

    /// Counts work and pauses, at most until a time of the monotonic clock.
    func pause(afterNs workNs: UInt64, untilMs: UInt64) async {
        let leftMs = untilMs - min(untilMs, SystemClock.monotonicMs)
        let pauseMs = min(leftMs, charge(workNs: workNs, nowNs: SystemClock.monotonicNs) / 1_000_000)
        if pauseMs > 0 { try? await Task.sleep(for: .milliseconds(pauseMs)) }
    }
}
