import Synchronization

/// The latest `Row.aliveUntilMs` in each block of a run, as far as listings have found it out. It counts as a part of the run's index,
/// and ends with it.
final class BlockLifetimes: Sendable {
    /// Zero stands for unknown.
    private let timesMs = Mutex<[UInt64]>([])

    var bytes: Int { timesMs.withLock { $0.count * MemoryLayout<UInt64>.size } }

    func aliveUntilMs(of block: Int) -> UInt64? {
        timesMs.withLock { block < $0.count && $0[block] > 0 ? $0[block] : nil }
    }

    func record(aliveUntilMs: UInt64, of block: Int, among count: Int) {
        timesMs.withLock { timesMs in
            if timesMs.isEmpty { timesMs = Array(repeating: 0, count: count) }
            timesMs[block] = max(1, aliveUntilMs)
        }
    }
}
