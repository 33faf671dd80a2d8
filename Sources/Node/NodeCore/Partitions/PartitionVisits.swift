import DequeModule
import Wire

/// Decides which partitions a tick visits: those that are awake, in rotation. A partition that rests costs nothing until its rest is over
/// or an input disturbs it.
struct PartitionVisits {
    private var awake: Deque<PartitionID> = []
    private var awakeSet: Set<PartitionID> = []
    private var restEnds = PartitionDeadlines()
    private var fetchEnds = PartitionDeadlines()
    private var areAllDisturbed = true

    /// When a tick has to visit partitions next.
    var dueMs: UInt64 { awake.isEmpty && !areAllDisturbed ? min(restEnds.firstMs, fetchEnds.firstMs) : 0 }

    var awakeCount: Int { awake.count }

    /// Ends the rests of these partitions.
    mutating func wake(_ disturbed: Disturbed) {
        switch disturbed {
        case .none: break
        case .one(let id): enqueue(id)
        case .all: areAllDisturbed = true
        }
    }

    /// Removes and returns the partitions whose rest is over although nobody has asked for them. They need a turn to be visited.
    mutating func takeRested(of all: some Sequence<PartitionID>, nowMs: UInt64) -> [PartitionID] {
        let due = restEnds.removeDue(nowMs: nowMs)
        return (exchange(&areAllDisturbed, with: false) ? Array(all) : due).filter { !awakeSet.contains($0) }
    }

    /// Removes and returns up to `countMax` partitions to visit now. Each one that still exists is then given to `record`.
    mutating func takeAwake(countMax: Int, nowMs: UInt64) -> [PartitionID] {
        for id in fetchEnds.removeDue(nowMs: nowMs) { enqueue(id) }
        let due = Array(awake.prefix(countMax))
        awake.removeFirst(due.count)
        awakeSet.subtract(due)
        return due
    }

    /// Records a visit. `endMs` is when the partition needs the next one, and nil unless it rests.
    mutating func record(_ id: PartitionID, restsUntilMs endMs: UInt64?) {
        guard let endMs else { return enqueue(id) }
        restEnds.insert(id, atMs: endMs)
    }

    /// Wakes a partition when the wait of a fetch ends.
    mutating func wake(_ id: PartitionID, atMs: UInt64) { fetchEnds.insert(id, atMs: atMs) }

    private mutating func enqueue(_ id: PartitionID) {
        if awakeSet.insert(id).inserted { awake.append(id) }
    }
}
