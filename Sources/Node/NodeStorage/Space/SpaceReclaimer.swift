/// Returns space to the file system, on the background thread. Each step is a small transaction with its own checkpoint, so
/// that it needs almost no space itself.
struct SpaceReclaimer {
    private let reserve: DiskReserve
    private let moveView: () throws(FlushFailure) -> Void
    private let isNeededElsewhere: @Sendable () -> Bool
    private var nextRebuildNs: UInt64 = 0
    private var wasInterrupted = false
    /// Whether a rebuild was begun and has not succeeded yet.
    private(set) var owesRebuild = false

    private static let deletionsPerStepMax = 4_096
    private static let pagesPerStepMax = 1_024
    // Less free space in a database is not worth moving pages for.
    private static let freeBytesMin = 1 << 20
    private static let rebuildPauseNs: UInt64 = 30_000_000_000

    /// `moveView` returns when the node's loop reads the newest state. `isNeededElsewhere` interrupts long work.
    init(
        reserve: DiskReserve, moveView: @escaping () throws(FlushFailure) -> Void,
        isNeededElsewhere: @escaping @Sendable () -> Bool
    ) {
        self.reserve = reserve
        self.moveView = moveView
        self.isNeededElsewhere = isNeededElsewhere
    }

    /// Shrinks the database when much of it is free. `tightly` does so for any free page, and empties the write-ahead log.
    /// With `yields` it stops early for other work.
    mutating func shrink(_ writer: borrowing MemtableWriter, tightly: Bool, yields: Bool = true) throws(FlushFailure) {
        let size = try writer.databaseSize()
        if !size.shrinksInSteps {
            // The pause protects a busy node, or a failing disk; an idle node resumes an interrupted rebuild at once.
            if tightly && wasInterrupted || StorageCounters.now() >= nextRebuildNs { try rebuildIfSparse(writer, size) }
        } else if tightly || size.freeBytes >= max(Self.freeBytesMin, size.bytes / 8) {
            while try writer.databaseSize().freeBytes > 0, !(yields && isNeededElsewhere()) {
                releaseReserveIfScarce()
                // Moving a page writes up to four to the log.
                let fitting = (reserve.freeBytes ?? .max) / (8 * PageChecks.pageBytes)
                try writer.dropFreePages(max(1, min(fitting, Self.pagesPerStepMax)))
                try checkpoint(writer)
            }
        }
        if tightly { try writer.truncateLog() }
    }

    /// Deletes the files of logs that `memtables` delete, ahead of the flush that waits for the space. The memtables must be
    /// durable in the journal, whose replay repeats the deletions.
    func deleteRecords(of memtables: [Memtable], _ writer: inout MemtableWriter) throws(FlushFailure) {
        try writer.deleteRecordsAhead(of: memtables)
        // A deleted file keeps its space while the loop has it open.
        try moveView()
    }

    /// The same for the values that `memtables` delete.
    mutating func deleteValues(of memtables: [Memtable], _ writer: inout MemtableWriter) throws(FlushFailure) {
        try writer.truncateLog()
        var step = 16
        for memtable in memtables {
            var rest = memtable.entries.filter { !$0.state.hasValue }[...]
            while !rest.isEmpty {
                let hasWritten: Bool
                do throws(FlushFailure) {
                    hasWritten = try writer.deleteValuesAhead(rest.prefix(step), generation: memtable.generation)
                } catch {
                    guard error.isFull, step > 1 else { throw error }
                    step /= 2
                    continue
                }
                if hasWritten { try checkpoint(writer) }
                rest = rest.dropFirst(step)
                step = min(step * 2, Self.deletionsPerStepMax)
            }
        }
        try shrink(writer, tightly: true, yields: false)
    }

    // A database without SQLite's incremental vacuum shrinks only by a rebuild, which also switches that on.
    private mutating func rebuildIfSparse(_ writer: borrowing MemtableWriter, _ size: DatabaseSize) throws(FlushFailure)
    {
        owesRebuild = false
        guard size.bytes >= 2 * Self.freeBytesMin else { return }
        // Pages of rows that became tombstones in place are not free, but almost empty.
        let liveBytes = min(size.bytes - size.freeBytes, 2 * (try writer.registerBytesEstimate()))
        guard liveBytes <= size.bytes / 2, reserve.freeBytes ?? .max > liveBytes - reserve.bytes / 2 else { return }
        reserve.release()
        nextRebuildNs = StorageCounters.now() + Self.rebuildPauseNs
        do throws(FlushFailure) { try writer.rebuildDatabase(interruptedBy: isNeededElsewhere) } catch {
            (owesRebuild, wasInterrupted) = (true, isNeededElsewhere())
            throw error
        }
        try checkpoint(writer)
    }

    private func releaseReserveIfScarce() { if reserve.freeBytes ?? .max < reserve.bytes / 2 { reserve.release() } }

    // The loop's view holds back a checkpoint, and then the restart of the write-ahead log.
    private func checkpoint(_ writer: borrowing MemtableWriter) throws(FlushFailure) {
        try moveView()
        try writer.checkpoint()
        try moveView()
    }
}
