import NIOCore
import WireTransport

/// The timer of a node's ticks: every 10 ms while there is work, and seldom while there is none. Confined to the event loop.
final class Ticker {
    private let eventLoop: any EventLoop
    private let tick: () -> Void
    private var timer: Scheduled<Void>?
    /// When the next tick comes, by the monotonic clock; nil when none is planned.
    private(set) var plannedMs: UInt64?

    static let intervalMs: UInt64 = 10

    init(eventLoop: any EventLoop, tick: @escaping () -> Void) {
        self.eventLoop = eventLoop
        self.tick = tick
    }

    /// Makes sure that a tick comes at `dueMs`, or one interval from now if that is later.
    func plan(dueMs: UInt64) {
        let nowMs = SystemClock.monotonicMs
        let atMs = max(dueMs, nowMs + Self.intervalMs)
        guard atMs < plannedMs ?? .max else { return }
        timer?.cancel()
        plannedMs = atMs
        timer = eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(Int64(atMs - nowMs))) { [weak self] in
            self?.plannedMs = nil
            self?.tick()
        }
    }

    func stop() { timer?.cancel() }
}
