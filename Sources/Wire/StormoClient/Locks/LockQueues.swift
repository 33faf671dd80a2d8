import Synchronization
import Wire

/// The tasks of one client that wait for each lock, in order of arrival. Only the first of a queue sends requests to the cluster.
final class LockQueues: Sendable {
    /// One task's place in a queue.
    final class Place: Sendable {
        fileprivate let key: Key
        fileprivate let sinceMs: UInt64
        fileprivate let turns = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

        fileprivate init(_ key: Key, sinceMs: UInt64) { (self.key, self.sinceMs) = (key, sinceMs) }
    }

    /// Has no entry for an empty queue.
    private let queues = Mutex<[Key: [Place]]>([:])

    /// Adds a place before those whose wait began after `sinceMs`, which can displace the first. The caller must ``leave(_:)`` it.
    func join(_ key: Key, sinceMs: UInt64) -> Place {
        let place = Place(key, sinceMs: sinceMs)
        queues.withLock { queues in
            let earlier = queues[key]?.lastIndex { $0.sinceMs <= sinceMs }
            queues[key, default: []].insert(place, at: earlier.map { $0 + 1 } ?? 0)
        }
        return place
    }

    /// Returns when the place is the first of its queue, or the task is cancelled.
    func waitForTurn(of place: Place) async {
        for await _ in place.turns.stream where isFirst(place) { return }
    }

    func isFirst(_ place: Place) -> Bool { queues.withLock { $0[place.key]?.first === place } }

    func leave(_ place: Place) {
        let first = queues.withLock { queues in
            queues[place.key]?.removeAll { $0 === place }
            if queues[place.key]?.isEmpty == true { queues[place.key] = nil }
            return queues[place.key]?.first
        }
        first?.turns.continuation.yield()
    }

    /// The number of tasks that wait for a lock.
    func count(_ key: Key) -> Int { queues.withLock { $0[key]?.count ?? 0 } }
}
