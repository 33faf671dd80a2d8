import CommandKit
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Repeats the requests of a backup or a restore, so that one late response does not discard hours of work.
enum BackupRetry {
    /// How long one request is repeated, in milliseconds: several times as long as a failover.
    private static let patienceMs: UInt64 = 20_000
    private static let pausesMs: ClosedRange<UInt64> = 50...2_000
    /// When the next warning may be printed. Hundreds of requests can fail together.
    private static let nextWarningMs = Mutex<UInt64>(0)

    /// Runs an idempotent request until it succeeds. Throws a permanent error at once, and a temporary one after ``patienceMs``.
    @discardableResult
    static func run<Value>(_ request: () async throws -> Value) async throws -> Value {
        let deadlineMs = SystemClock.monotonicMs + patienceMs
        var backoff = Backoff(pauseMs: pausesMs)
        while true {
            do { return try await request() } catch {
                guard isTemporary(error), SystemClock.monotonicMs < deadlineMs else { throw error }
                warn(of: error)
                try await Task.sleep(for: .milliseconds(backoff.nextMs()))
            }
        }
    }

    private static func isTemporary(_ error: any Error) -> Bool {
        if case QueueError.cluster(let cause) = error { return isTemporary(cause) }
        switch error as? ClientError {
        case .noQuorum, .outcomeUnknown, .unreachable, .overloaded: return true
        case .refused(let code, _):
            return [.notPrimary, .notReady, .staleEpoch, .noRing, .draining, .recovering].contains(code)
        case .closed, nil: return false
        }
    }

    private static func warn(of error: any Error) {
        let nowMs = SystemClock.monotonicMs
        let isDue = nextWarningMs.withLock { nextMs in
            guard nowMs >= nextMs else { return false }
            nextMs = nowMs + patienceMs
            return true
        }
        if isDue { Console.warning("\(error); retrying for up to \(patienceMs / 1_000) s") }
    }
}
