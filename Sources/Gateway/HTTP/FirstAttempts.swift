import Synchronization
import WireTransport

/// Shares ``RecentAttempts`` between the requests of a gateway.
final class FirstAttempts: Sendable {
    /// About 300,000 shared writes, or 80,000 lone ones.
    private static let bytesMax = 16 << 20
    /// How often a request looks for the results of an attempt that still runs.
    private static let pause = Duration.milliseconds(20)

    private let recent = Mutex(RecentAttempts(bytesMax: FirstAttempts.bytesMax))

    /// Returns the argument for ``finish(_:_:)``, which the caller must call however the attempt ends.
    func begin(_ id: WriteID, of identity: Identity, _ entries: [AttemptEntry]) -> UInt64? {
        let (number, nowMs) = (id.producerID(of: identity), SystemClock.monotonicMs)
        return recent.withLock { $0.begin(number, entries, nowMs: nowMs) } ? number : nil
    }

    func finish(_ number: UInt64?, _ results: [AttemptResult]) {
        guard let number else { return }
        recent.withLock { $0.finish(number, results) }
    }

    /// Returns one result per entry, after waiting for an attempt that still runs. Throws 404 unless this gateway remembers the
    /// attempt with these entries.
    func results(of id: WriteID, by identity: Identity, _ entries: [AttemptEntry]) async throws -> [AttemptResult] {
        let number = id.producerID(of: identity)
        while true {
            switch recent.withLock({ $0.lookUp(number, entries, rank: id.rank) }) {
            case .finished(let results): return results
            case .running: try await Task.sleep(for: Self.pause)
            case .missing: throw Problem.resultNotRemembered
            }
        }
    }
}

extension Problem {
    static let resultNotRemembered = notFound(
        "result", "this gateway knows no result for the write id, which may still have taken effect: use retry")
}
