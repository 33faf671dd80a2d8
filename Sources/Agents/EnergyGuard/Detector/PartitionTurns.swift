import Synchronization

/// Lets one task at a time work with a partition; the others wait in the order in which they came.
final class PartitionTurns: Sendable {
    /// Who waits for a partition that somebody works with.
    private let waiting = Mutex<[UInt32: [CheckedContinuation<Void, Never>]]>([:])

    /// Waits until nobody works with the partition. Must be followed by ``give(_:)``.
    func take(_ partition: UInt32) async {
        await withCheckedContinuation { continuation in
            let isFree = waiting.withLock { waiting in
                guard waiting[partition] != nil else {
                    waiting[partition] = []
                    return true
                }
                waiting[partition]?.append(continuation)
                return false
            }
            if isFree { continuation.resume() }
        }
    }

    /// Lets the next one work.
    func give(_ partition: UInt32) {
        let next = waiting.withLock { waiting -> CheckedContinuation<Void, Never>? in
            guard let first = waiting[partition]?.first else {
                waiting[partition] = nil
                return nil
            }
            waiting[partition]?.removeFirst()
            return first
        }
        next?.resume()
    }
}
