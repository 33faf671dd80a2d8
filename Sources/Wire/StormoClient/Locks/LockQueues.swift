import Synchronization
import Wire
import WireTransport

/// The tasks of one client that wait for each lock, in order of arrival. Only the first of a queue sends requests to the cluster.
final class LockQueues: Sendable {
    /// One task's place in a queue.
    final class Place: Sendable {
        fileprivate let key: Key
        fileprivate let sinceMs: UInt64
        fileprivate let permit = WritePermit.current
        /// Each wait has its own stream, because a cancellation ends it.
        fileprivate let wakeUps = Mutex<AsyncStream<Void>.Continuation?>(nil)

        fileprivate init(_ key: Key, sinceMs: UInt64) { (self.key, self.sinceMs) = (key, sinceMs) }

        fileprivate func wake() { wakeUps.withLock { $0 }?.yield() }
    }

    /// A release that a waiter is to make as part of its acquisition.
    struct Offer {
        let handover: LockHandover
        /// Gets the write's result, or nil if no waiter is left.
        let releaser: CheckedContinuation<Result<WriteAnswer, ClientError>?, Never>
    }

    private struct Queue {
        var places: [Place] = []
        var turn = LockTurn()
        var offer: Offer?
    }

    /// Has no entry for an empty queue.
    private let queues = Mutex<[Key: Queue]>([:])

    /// Adds a place before those whose wait began after `sinceMs`, which can displace the first. The caller must ``leave(_:)`` it.
    func join(_ key: Key, sinceMs: UInt64) -> Place {
        let place = Place(key, sinceMs: sinceMs)
        queues.withLock { queues in
            let earlier = queues[key]?.places.lastIndex { $0.sinceMs <= sinceMs }
            queues[key, default: Queue()].places.insert(place, at: earlier.map { $0 + 1 } ?? 0)
        }
        return place
    }

    /// Returns when the place is the first of its queue, or the task is cancelled.
    func waitForTurn(of place: Place) async { await wait(at: place) { isFirst(place) } }

    /// Returns when the lock is offered to the place, or the task is cancelled.
    func waitForOffer(to place: Place) async {
        await wait(at: place) { isFirst(place) && queues.withLock { $0[place.key]?.offer != nil } }
    }

    private func wait(at place: Place, until isOver: () -> Bool) async {
        let (stream, continuation) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        place.wakeUps.withLock { $0 = continuation }
        guard !isOver() else { return }
        for await _ in stream where isOver() { return }
    }

    func isFirst(_ place: Place) -> Bool { queues.withLock { $0[place.key]?.places.first === place } }

    /// Nil if no task waits behind the first, or its writes are not confined.
    func permitOfSecond(at key: Key) -> WritePermit? { queues.withLock { $0[key]?.places.dropFirst().first?.permit } }

    func leave(_ place: Place) {
        let (first, unused): (Place?, Offer?) = queues.withLock { queues in
            queues[place.key]?.places.removeAll { $0 === place }
            if let first = queues[place.key]?.places.first { return (first, nil) }
            return (nil, queues.removeValue(forKey: place.key)?.offer)
        }
        first?.wake()
        unused?.releaser.resume(returning: nil)
    }

    /// The number of tasks that wait for a lock.
    func count(_ key: Key) -> Int { queues.withLock { $0[key]?.places.count ?? 0 } }

    // MARK: Handovers

    /// Lets the first waiter replace the lease of `token`, and returns the result of its write. Nil if nothing was sent.
    func offer(_ key: Key, token: Ballot) async -> Result<WriteAnswer, ClientError>? {
        guard count(key) > 0 else { return nil }
        return await withCheckedContinuation { releaser in
            let first: Place? = queues.withLock { queues in
                guard queues[key]?.offer == nil,
                    let handover = queues[key]?.turn.release(token: token, nowMs: SystemClock.monotonicMs)
                else { return nil }
                queues[key]?.offer = Offer(handover: handover, releaser: releaser)
                return queues[key]?.places.first
            }
            if let first { first.wake() } else { releaser.resume(returning: nil) }
        }
    }

    /// The caller must resume the offer's releaser.
    func takeOffer(of key: Key) -> Offer? { queues.withLock { $0[key]?.offer.take() } }

    /// Reads or changes this client's turn; nil if no task waits for the lock.
    @discardableResult
    func withTurn<Value: Sendable>(at key: Key, _ body: (inout LockTurn) -> Value) -> Value? {
        queues.withLock { queues in
            guard let index = queues.index(forKey: key) else { return nil }
            return body(&queues.values[index].turn)
        }
    }
}
