import Wire

/// Lets locks, queues and consumer groups go on while the disk is full. Their registers are small and mostly overwritten, but new
/// ones take space that deletions need, so their growth is bounded until the disk has room again.
struct CoordinationAllowance {
    private let growthBytesMax: Int
    private var growthBytes = 0

    init(growthBytesMax: Int) { self.growthBytesMax = growthBytesMax }

    /// Whether a read-only store takes changes of this key at present.
    static func covers(_ key: Key, in store: any NodeStore) -> Bool {
        SystemKeys(key)?.onFullDisk == .withinAllowance && store.acceptsCoordination
            && !Mutation.fullDiskRefusesCoordination.isOn
    }

    /// Counts a change against the allowance. Returns false, and counts nothing, if the change must be refused.
    mutating func spend(on key: Key, from old: RegisterState, to new: RegisterState, in store: any NodeStore) -> Bool {
        guard Self.covers(key, in: store) else { return false }
        var growth = (new.accepted?.cell.contentBytes ?? 0) - (old.accepted?.cell.contentBytes ?? 0)
        if old.accepted == nil { growth += SpaceTally.rowBytes + key.bytes.count }
        guard growth <= 0 || growthBytes + growth <= growthBytesMax else { return false }
        growthBytes += growth
        return true
    }

    /// Restores the whole allowance, once the disk has room.
    mutating func reset() { growthBytes = 0 }
}
