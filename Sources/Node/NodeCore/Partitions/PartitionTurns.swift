import DequeModule
import Wire

/// Bounds how many partitions work with other nodes at a time. No timeout runs while a partition waits for its turn, so a slow host
/// takes longer and repeats nothing.
struct PartitionTurns {
    /// The most urgent comes first.
    enum Priority: Int, CaseIterable {
        /// Records wait, or were appended recently.
        case publishing
        /// A reader or another node has asked.
        case requested
        case background
    }

    private let turnsMax: Int
    private var holders: Set<PartitionID> = []
    private var waiting: [PartitionID: Priority] = [:]
    /// One queue per priority. An entry that differs from `waiting` is obsolete.
    private var queues = Priority.allCases.map { _ in Deque<PartitionID>() }

    init(turnsMax: Int) { self.turnsMax = turnsMax }

    var waitingCount: Int { waiting.count }

    /// Returns whether the partition has a turn now; otherwise it is queued.
    mutating func acquire(_ id: PartitionID, _ priority: Priority) -> Bool {
        guard holders.contains(id) || hasRoom(for: priority) && queues[..<priority.rawValue].allSatisfy(\.isEmpty)
        else {
            enqueue(id, priority)
            return false
        }
        holders.insert(id)
        waiting[id] = nil
        return true
    }

    /// A partition that waits already keeps its place, unless its priority rises.
    mutating func enqueue(_ id: PartitionID, _ priority: Priority) {
        guard priority.rawValue < waiting[id]?.rawValue ?? .max, !holders.contains(id) else { return }
        waiting[id] = priority
        queues[priority.rawValue].append(id)
    }

    /// Gives a free turn to the first partition that waits, and returns it.
    mutating func grantNext() -> PartitionID? {
        for rank in queues.indices {
            guard let priority = Priority(rawValue: rank), hasRoom(for: priority) else { break }
            while let id = queues[rank].popFirst() {
                if waiting[id] == priority, acquire(id, priority) { return id }
            }
        }
        return nil
    }

    mutating func release(_ id: PartitionID) { holders.remove(id) }

    /// Publishers have a reserve, so that they never wait for background work that waits for a hung node.
    private func hasRoom(for priority: Priority) -> Bool {
        holders.count < (priority == .publishing ? 2 * turnsMax : turnsMax)
    }
}
