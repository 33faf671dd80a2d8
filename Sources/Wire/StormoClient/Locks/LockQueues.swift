import Synchronization
import Wire

/// The tasks of one client that wait for each lock, in order of arrival. Only the first of a queue sends requests to the cluster.
final class LockQueues: Sendable {
    /// One task's place in a queue.
    final class Place: Sendable {
        fileprivate let key: Key
        private let turn = AsyncStream<Never>.makeStream()

        fileprivate init(_ key: Key) { self.key = key }

        /// Returns when the place is the first of its queue, or the task is cancelled.
        func waitForTurn() async { for await _ in turn.stream {} }

        fileprivate func wake() { turn.continuation.finish() }
    }

    /// Has no entry for an empty queue.
    private let queues = Mutex<[Key: [Place]]>([:])

    /// Adds a place at the end. The caller must ``leave(_:)`` it.
    func join(_ key: Key) -> Place {
        let place = Place(key)
        queues.withLock { $0[key, default: []].append(place) }
        return place
    }

    func isFirst(_ place: Place) -> Bool { queues.withLock { $0[place.key]?.first === place } }

    func leave(_ place: Place) {
        let first = queues.withLock { queues in
            queues[place.key]?.removeAll { $0 === place }
            if queues[place.key]?.isEmpty == true { queues[place.key] = nil }
            return queues[place.key]?.first
        }
        first?.wake()
    }

    /// The number of tasks that wait for a lock.
    func count(_ key: Key) -> Int { queues.withLock { $0[key]?.count ?? 0 } }
}
