import Glibc
import NodeCore
import Wire

/// What a new database begins with.
struct DatabaseSeed: Sendable {
    /// The node's facts.
    var facts: [NodeFact: [UInt8]] = [:]
    /// The journal's use up to which nothing is to be replayed.
    var use: UInt64 = 0
}

/// The way on when the database is damaged: the node goes on without its registers and logs, which it fetches from the other
/// replicas, and keeps the facts about itself, without which it could not be the same node.
enum Salvage {
    /// Moves the database, the runs, the logs and the journal into a new `Quarantine`, which is then the data directory as it was.
    /// Returns what a new database begins with: all facts, those from the journal too, with `NodeFact.stateLoss` and the next
    /// `NodeFact.logsLost`. It deletes nothing, and continues after a crash in the middle.
    ///
    /// Throws `identityLost`, and has changed nothing, when facts may be lost too.
    static func putAside(_ configuration: StorageConfiguration) throws(StorageOpenError) -> DatabaseSeed {
        let directory = configuration.directory
        let disk = try StorageOpenError.fromDisk { () throws(DiskError) in
            try PosixJournalDisk(directory: directory + "/journal")
        }
        var seed = try kept(configuration, disk: disk)
        let staging = directory + "/damaged.partial"
        do throws(DiskError) {
            let quarantine = try Quarantine.next(in: directory)
            try PosixDirectory.create(staging + "/journal")
            for name in ["FACTS", "IDENTITY"] { try copyOnce(name, from: directory, to: staging) }
            // The database goes first: without it the next start comes here again.
            try move(DatabaseFiles.suffixes.map { "state.sqlite" + $0 }, from: directory, to: staging)
            try move([RegisterTable.fileName, RunFiles.folderName, "logs"], from: directory, to: staging)

            let reason = "the database of the node was damaged; it is kept in \(quarantine.path)"
            seed.facts[.stateLoss] = Array(reason.utf8)
            seed.facts[.logsLost] = LogLosses.encode(LogLosses.decode(seed.facts[.logsLost]) + 1)
            try FactsFile(facts: seed.facts, use: seed.use).store(in: directory)

            // The journal is never without a segment, which would read as its loss.
            let segments = try PosixDirectory.names(directory + "/journal")
            let unused = (try disk.slots().map(\.number).max() ?? -1) + 1
            try disk.prepare(unused, bytes: configuration.journalFirstSegmentBytes)
            try move(segments, from: directory + "/journal", to: staging + "/journal")
            try PosixDirectory.rename(staging, to: quarantine.path)
            try PosixDirectory.sync(directory)
            // Without the record the quarantine stays until an operator deletes it.
            if let ends = LogEnds(scanning: quarantine.path) { try? quarantine.record(ends) }
        } catch { throw .disk(error) }
        return seed
    }

    // The facts as of the last entry of the journal.
    private static func kept(
        _ configuration: StorageConfiguration, disk: any JournalDisk
    ) throws(StorageOpenError) -> DatabaseSeed {
        do throws(StorageOpenError) {
            guard let file = try FactsFile.load(from: configuration.directory) else {
                throw .corrupt("\(configuration.directory)/FACTS is missing")
            }
            try Journal.requireSegments(on: disk)
            var facts = file.facts
            let limits = JournalLimits(
                segmentBytes: configuration.journalSegmentBytes, segmentsMax: configuration.journalSegmentsMax,
                saltSeed: 0)
            // Which of these uses were in the database is not known any more. It does no harm: their facts are in the
            // file.
            let journal = try Journal.recover(disk: disk, limits: limits, flushedUse: file.use, mayHaveGaps: true) {
                if case .fact(let fact, let value) = $0 { facts[fact] = value }
            }
            return DatabaseSeed(facts: facts, use: journal.lastUse)
        } catch {
            if case .corrupt(let what) = error { throw .identityLost(what) }
            throw error
        }
    }

    private static func copyOnce(_ name: String, from: String, to: String) throws(DiskError) {
        guard try PosixDirectory.exists(from + "/" + name), try !PosixDirectory.exists(to + "/" + name) else { return }
        let file = try PosixFile(from + "/" + name, O_RDONLY)
        defer { file.close() }
        try PosixDirectory.replace(to + "/" + name, in: to, with: try file.read(at: 0, count: try file.count()))
    }

    private static func move(_ names: [String], from: String, to: String) throws(DiskError) {
        for name in names where try PosixDirectory.exists(from + "/" + name) {
            try PosixDirectory.rename(from + "/" + name, to: to + "/" + name)
        }
        try PosixDirectory.sync(to)
        try PosixDirectory.sync(from)
    }
}
