import Wire

/// The parts of a ring that route requests. It is a class because every frame reads it, and a copy of a `Ring` retains a dozen arrays.
final class KnownRing {
    let epoch: Epoch
    /// While the ring changes this is the layout in force, whose replicas coordinate a key's operations.
    let layout: RingLayout

    init(_ ring: Ring) {
        epoch = ring.epoch
        layout = ring.layout
    }
}
