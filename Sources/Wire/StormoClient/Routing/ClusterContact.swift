import Synchronization
import WireTransport

/// When a node last answered the client's regular question for the ring. Any thread may ask.
final class ClusterContact: Sendable {
    /// By the monotonic clock; 0 while no connection is open.
    private let atMs = Atomic<UInt64>(0)
    private let isRingKnown = Atomic(false)

    /// Whether any response has had a ring.
    var hasMetRing: Bool { isRingKnown.load(ordering: .relaxed) }

    func record(hasRing: Bool) {
        atMs.store(SystemClock.monotonicMs, ordering: .relaxed)
        isRingKnown.store(hasRing, ordering: .relaxed)
    }

    func reset() { atMs.store(0, ordering: .relaxed) }

    func isYounger(thanMs ageMs: UInt64) -> Bool {
        let atMs = atMs.load(ordering: .relaxed)
        return atMs > 0 && SystemClock.monotonicMs <= atMs + ageMs
    }
}

extension StormoClient {
    /// Whether a node of a ring answers. This sends nothing: the client asks one node in each interval, and all if that one is silent.
    package var reachesCluster: Bool {
        hasContact(withinMs: 3 * configuration.refreshIntervalMs) && cluster?.ring != nil
    }

    /// Whether a node has answered within this time.
    package func hasContact(withinMs ageMs: UInt64) -> Bool { router.engine.contact.isYounger(thanMs: ageMs) }
}
