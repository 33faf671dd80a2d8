import Wire

/// Lets locks, queues and consumer groups go on while the disk is full. Their registers are small and mostly overwritten, but new
/// ones take space that deletions need, so their growth is bounded until the disk has room again.
struct CoordinationAllowance {
    private static let prefixes = ["lock/", "term/", "queue/", "group/", "group-member/"].map { Key.system($0).bytes }
    /// What a row takes beside its key and value, in bytes, about.
    private static let rowBytes = 96

    private let growthBytesMax: Int
    private var growthBytes = 0

    init(growthBytesMax: Int) { self.growthBytesMax = growthBytesMax }

    /// Whether a read-only store takes changes of this key at present.
    static func covers(_ key: Key, in store: any NodeStore) -> Bool {
        prefixes.contains { key.bytes.starts(with: $0) } && store.acceptsCoordination
            && !Mutation.fullDiskRefusesCoordination.isOn
    }

    /// Counts a change against the allowance. Returns false, and counts nothing, if the change must be refused.
    mutating func spend(on key: Key, from old: RegisterState, to new: RegisterState, in store: any NodeStore) -> Bool {
        guard Self.covers(key, in: store) else { return false }
        var growth = (new.accepted?.cell.contentBytes ?? 0) - (old.accepted?.cell.contentBytes ?? 0)
        if old.accepted == nil { growth += Self.rowBytes + key.bytes.count }
        guard growth <= 0 || growthBytes + growth <= growthBytesMax else { return false }
        growthBytes += growth
        return true
    }

    /// Restores the whole allowance, once the disk has room.
    mutating func reset() { growthBytes = 0 }
}
