import Wire

/// Keeps a `SpaceTally` current. Each accepted write adjusts it, and an occasional walk of the system keys replaces it, because
/// transfers, collected keys and unread overwrites make it drift.
struct SpaceCensus {
    private struct Walk {
        let beganMs: UInt64
        var after: [UInt8] = []
        var tally = SpaceTally()
    }

    private static let page = (keys: 256, bytes: 256 << 10)
    /// The pause between walks is at least this long, and this many times the last walk.
    private static let pause: (ms: UInt64, factor: UInt64) = (300_000, 50)

    /// A lower bound until `isComplete`.
    private(set) var tally = SpaceTally()
    private(set) var isComplete = false
    private var walk: Walk?
    private var nextMs: UInt64 = 0
    private var epoch = Epoch.none

    var isIdle: Bool { walk == nil }

    mutating func record(_ key: Key, from old: Cell?, to new: Cell?) {
        guard old?.version != new?.version || old?.contentBytes != new?.contentBytes else { return }
        tally.replace(old, by: new, of: key)
        if walk?.after.lexicographicallyPrecedes(key.bytes) == false { walk?.tally.replace(old, by: new, of: key) }
    }

    mutating func expireOutcomes(atMs wallMs: UInt64) { tally.expireOutcomes(atMs: wallMs) }

    /// Returns the page to read now, if any. A new ring starts a walk at once.
    mutating func nextQuery(in epoch: Epoch, nowMs: UInt64) -> RegisterQuery? {
        if walk == nil, nowMs >= nextMs || epoch != self.epoch { (walk, self.epoch) = (Walk(beganMs: nowMs), epoch) }
        return walk.map {
            RegisterQuery(
                .keys(prefix: [0], after: $0.after, isDescending: false), limit: Self.page.keys,
                bytesMax: Self.page.bytes)
        }
    }

    /// Takes the result of `nextQuery`. Nil stands for a failed read, which ends the walk without a result.
    mutating func count(_ page: RegisterPage?, nowMs: UInt64) {
        guard var walk = walk.take() else { return }
        nextMs = nowMs + max(Self.pause.ms, Self.pause.factor * (nowMs - walk.beganMs))
        guard let page else { return }
        for item in page.items { walk.tally.replace(nil, by: item.state.accepted?.cell, of: item.key) }
        if page.hasMore, let last = page.items.last {
            walk.after = last.key.bytes
            self.walk = walk
            if !isComplete, walk.tally.outcomeBytes > tally.outcomeBytes { tally = walk.tally }
        } else {
            (tally, isComplete) = (walk.tally, true)
        }
    }
}
