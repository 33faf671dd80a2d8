import DequeModule
import Wire

/// Decides which partitions a tick visits: those that are awake, in turn. A partition that rests costs nothing until its rest is over
/// or an input disturbs it.
struct PartitionVisits {
    private var awake: Deque<PartitionID> = []
    private var awakeSet: Set<PartitionID> = []
    /// When each rest ends, by the monotonic clock.
    private var restsUntilMs: [PartitionID: UInt64] = [:]
    /// When the first rest ends; 0 once all were disturbed.
    private var firstEndMs: UInt64 = 0

    /// When a tick has to visit partitions next.
    var dueMs: UInt64 { awake.isEmpty ? firstEndMs : 0 }

    /// Ends the rests of these partitions.
    mutating func wake(_ disturbed: Disturbed) {
        switch disturbed {
        case .none: break
        case .one(let id): enqueue(id)
        case .all:
            restsUntilMs.removeAll(keepingCapacity: true)
            firstEndMs = 0
        }
    }

    /// Removes and returns up to `countMax` partitions to visit now. Each one that still exists is then given to `record`.
    mutating func takeDue(of all: some Sequence<PartitionID>, countMax: Int, nowMs: UInt64) -> [PartitionID] {
        if nowMs >= firstEndMs {
            firstEndMs = .max
            for id in all {
                if let endMs = restsUntilMs[id], endMs > nowMs {
                    firstEndMs = min(firstEndMs, endMs)
                } else {
                    enqueue(id)
                }
            }
        }
        let due = Array(awake.prefix(countMax))
        awake.removeFirst(due.count)
        awakeSet.subtract(due)
        return due
    }

    /// Records a visit. `endMs` is when the partition needs the next one, and nil unless it rests.
    mutating func record(_ id: PartitionID, restsUntilMs endMs: UInt64?) {
        guard let endMs else { return enqueue(id) }
        restsUntilMs[id] = endMs
        firstEndMs = min(firstEndMs, endMs)
    }

    /// Drops the rest of a partition that this node no longer has.
    mutating func forget(_ id: PartitionID) { restsUntilMs[id] = nil }

    private mutating func enqueue(_ id: PartitionID) {
        if awakeSet.insert(id).inserted { awake.append(id) }
    }
}
