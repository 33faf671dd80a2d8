import Synchronization

/// What is wrong with the disk at present, as the storage's threads find it. All of them write, the node's loop reads.
final class StorageHealth: Sendable {
    /// Who found it.
    enum Part: Int, CaseIterable {
        /// The journal could not be written.
        case journal
        /// SQLite or a log's file could not be written.
        case logs
        /// A run or the catalog could not be written.
        case keys
        /// A new segment of the journal could not be written.
        case segment
        /// Free space is low.
        case space
    }

    /// Why a part does not work.
    struct Fault {
        let reason: String
        /// Whether it lacks only space.
        let isFull: Bool
    }

    private let anything = Atomic<Bool>(false)
    private let faults = Mutex<[Fault?]>(Part.allCases.map { _ in nil })

    /// Why no writes are taken; nil when all is well, which costs one load.
    var reason: String? {
        guard anything.load(ordering: .relaxed) else { return nil }
        return faults.withLock { $0.lazy.compactMap(\.self).first?.reason }
    }

    /// Whether any part lacks space.
    var isFull: Bool { anything.load(ordering: .relaxed) && faults.withLock { $0.contains { $0?.isFull == true } } }

    /// Whether the journal works and the other parts lack at most space. A journal that `awaitsSegment` works while
    /// segments can be written.
    func allowsDeletions(awaitsSegment: Bool) -> Bool {
        faults.withLock { faults in
            faults.allSatisfy { $0?.isFull ?? true } && faults[Part.journal.rawValue] == nil
                && !(awaitsSegment && faults[Part.segment.rawValue] != nil)
        }
    }

    /// Says what is wrong with a part; nil when it works again.
    func report(_ part: Part, _ fault: Fault?) {
        faults.withLock { faults in
            faults[part.rawValue] = fault
            anything.store(faults.contains { $0 != nil }, ordering: .relaxed)
        }
    }
}

extension StorageHealth.Fault {
    init(_ failure: FlushFailure) { self.init(reason: failure.reason, isFull: failure.isFull) }
}
