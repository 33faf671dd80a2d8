import Synchronization
import Wire

/// The partitions for which a transaction has lately found no quorum. The usual coordinator may be the only node that cannot reach
/// their primary, so their next transactions go to the nodes in turn.
final class TransactionDetours: Sendable {
    private static let lengthMs: UInt64 = 10_000

    /// By the monotonic clock. Ended detours are dropped when another begins.
    private let endsMs = Mutex<[PartitionID: UInt64]>([:])

    func begin(for batches: [Transact.Batch], nowMs: UInt64) {
        endsMs.withLock { ends in
            ends = ends.filter { $0.value > nowMs }
            for batch in batches { ends[batch.partition] = nowMs + Self.lengthMs }
        }
    }

    func includes(anyOf batches: [Transact.Batch], nowMs: UInt64) -> Bool {
        endsMs.withLock { ends in batches.contains { ends[$0.partition] ?? 0 > nowMs } }
    }
}
