/// Returns the space of logs and of their index to the file system. Each step is a small transaction with its own checkpoint, so
/// that it needs almost no space itself.
struct SpaceReclaimer {
    private let reserve: DiskReserve
    private let moveView: () throws(FlushFailure) -> Void
    private let isNeededElsewhere: @Sendable () -> Bool

    private static let pagesPerStepMax = 1_024
    // Less free space in a database is not worth moving pages for.
    private static let freeBytesMin = 1 << 20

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
    /// It stops early for other work.
    func shrink(_ writer: borrowing LogWriter, tightly: Bool) throws(FlushFailure) {
        let size = try writer.databaseSize()
        if tightly || size.freeBytes >= max(Self.freeBytesMin, size.bytes / 8) {
            while try writer.databaseSize().freeBytes > 0, !isNeededElsewhere() {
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
    func deleteRecords(of memtables: [LogMemtable], _ writer: inout LogWriter) throws(FlushFailure) {
        try writer.deleteRecordsAhead(of: memtables)
        // A deleted file keeps its space while the loop has it open.
        try moveView()
    }

    private func releaseReserveIfScarce() { if reserve.freeBytes ?? .max < reserve.bytes / 2 { reserve.release() } }

    // The loop's view holds back a checkpoint, and then the restart of the write-ahead log.
    private func checkpoint(_ writer: borrowing LogWriter) throws(FlushFailure) {
        try moveView()
        try writer.checkpoint()
        try moveView()
    }
}
