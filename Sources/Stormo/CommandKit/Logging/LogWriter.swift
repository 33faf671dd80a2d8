import Dispatch
import Glibc
import Synchronization
import Wire
import WireTransport

/// Writes lines on a thread of its own, so that a stalled reader blocks no other thread.
final class LogWriter: Sendable {
    private let backlog: Mutex<LogBacklog>
    /// Whether lines wait or are being written. It changes under the lock, but a signal handler reads it without.
    private let isBusy = Atomic(false)
    private let wakeUp = DispatchSemaphore(value: 0)
    private let write: @Sendable ([UInt8]) -> Bool
    private let notice: @Sendable (Int) -> [UInt8]

    /// Returns nil if the system has no thread left.
    ///
    /// - Parameters:
    ///   - write: may block, and returns false after a failure.
    ///   - notice: makes the line that reports a number of dropped lines.
    init?(bytesMax: Int, write: @escaping @Sendable ([UInt8]) -> Bool, notice: @escaping @Sendable (Int) -> [UInt8]) {
        backlog = Mutex(LogBacklog(bytesMax: bytesMax))
        self.write = write
        self.notice = notice
        guard DetachedThread.start({ self.run() }) else { return nil }
    }

    func append(_ line: [UInt8]) {
        let (dropped, wasBusy) = backlog.withLock { ($0.append(line), isBusy.exchange(true, ordering: .relaxed)) }
        if dropped > 0 { ProcessStatistics.countDroppedLogLines(dropped) }
        if !wasBusy { wakeUp.signal() }
    }

    /// Returns whether all lines were written before a time of the monotonic clock. It is safe in a signal handler.
    func flush(untilMs: UInt64) -> Bool {
        while isBusy.load(ordering: .acquiring) {
            guard SystemClock.monotonicMs < untilMs else { return false }
            _ = poll(nil, 0, 1)
        }
        return true
    }

    private func run() {
        while true {
            wakeUp.wait()
            while let entry = nextEntry() {
                let isReported = entry.droppedBefore == 0 || write(notice(entry.droppedBefore))
                if isReported, write(entry.line) { continue }
                ProcessStatistics.countDroppedLogLines(1)
                backlog.withLock { $0.recordLost(1 + (isReported ? 0 : entry.droppedBefore)) }
            }
        }
    }

    private func nextEntry() -> LogBacklog.Entry? {
        backlog.withLock { backlog in
            let entry = backlog.popFirst()
            if entry == nil { isBusy.store(false, ordering: .releasing) }
            return entry
        }
    }
}
