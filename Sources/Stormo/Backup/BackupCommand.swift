package import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire

/// `stormo backup`: copies of a whole cluster, made while it runs.
package struct BackupCommand: AsyncParsableCommand {
    /// Parsing makes the command; it has only subcommands.
    package init() {}

    /// Its name, help and subcommands.
    package static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Save a running cluster, and restore all or a part of it.",
        discussion: """
            Everything is in it: keys, topics with their records, positions of consumer groups, users and tokens. All of it is as \
            it was at one moment, for which writes pause briefly; locks are not saved, since their holders are gone after a restore.

              stormo backup save /srv/backups
              stormo backup verify /srv/backups
              stormo backup restore /srv/backups --seeds new1:7400

            A cluster that has lost a majority of its nodes cannot be saved: see 'stormo backup salvage'.
            """,
        subcommands: [Save.self, Run.self, List.self, Verify.self, Restore.self, Abandon.self, Salvage.self])

    struct Save: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "save", abstract: "Save the cluster into a new folder of a directory.",
            discussion: """
                Only the changes since the previous backup are written. The other files are hard links, so each folder is whole \
                by itself and can be deleted at any time.
                """)

        @Argument(help: "Directory of the backups.") var directory: String
        @Flag(help: "Write everything again, and share no file with the previous backup.") var full = false
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "backup")
            let folder = BackupFolder(path: directory)
            try folder.claim()
            let save = BackupSave(folder: folder, cluster: session.configuration.clusterName, isFull: full)
            let (entry, saved) = try await session.run { try await save.run(in: $0) }
            format.print(
                saved,
                lines: [
                    "\(entry.path): \(saved.summary)",
                    "\(Text.size(bytes: saved.writtenBytes ?? 0)) of it are new, in \(Text.fixed(Double(saved.elapsedMs ?? 0) / 1_000, digits: 1)) s",
                ])
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the backups in a directory.")

        @Argument(help: "Directory of the backups.") var directory: String
        @OptionGroup var format: OutputOptions

        func run() throws {
            let (whole, damaged) = try BackupFolder(path: directory).entries()
            let backups = whole.map { SavedBackup($0) }
            var table = TextTable([
                .init("NAME"), .init("CLUSTER"), .init("KEYS", right: true), .init("TOPICS", right: true),
                .init("RECORDS", right: true), .init("SIZE", right: true), .init("VERSION"), .init("CLUSTER-ID"),
            ])
            for backup in backups {
                table.add([
                    backup.name, backup.cluster, Text.grouped(Double(backup.keys)), "\(backup.topics)",
                    Text.grouped(Double(backup.records)), Text.size(bytes: backup.bytes), backup.version,
                    backup.clusterId ?? "-",
                ])
            }
            format.print(
                backups, items: backups,
                lines: backups.isEmpty && damaged.isEmpty ? ["there are no backups in \(directory)"] : table.lines)
            for problem in damaged { Console.error("\(problem)") }
            if !damaged.isEmpty { throw ExitCode(CommandExit.failure) }
        }
    }

    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify", abstract: "Read a whole backup, and compare everything with its checksums.")

        @Argument(help: "Directory of the backups.") var directory: String
        @Option(help: "Name of the backup; the newest by default.") var name: String?
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let entry = try BackupFolder(path: directory).entry(named: name)
            try await entry.verify()
            let saved = SavedBackup(entry)
            format.print(saved, lines: ["\(entry.path) is whole: \(saved.summary)"])
        }
    }

    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "restore",
            abstract: "Restore a backup into an empty cluster, or a part of it into a running one.",
            discussion: """
                The backup is verified first. Start applications and gateways afterwards. The cluster may have another number of \
                nodes than the one that was saved. When it is interrupted, run it again: it goes on.

                --prefix, --topic and --queue restore only that part, into a cluster that is in use. Nothing is replaced without \
                --overwrite. Stop the publishers and consumers of a topic first, or restore it under another name.

                  stormo backup restore /srv/backups --prefix billing/ --dry-run
                  stormo backup restore /srv/backups --topic orders --as orders-restored
                  stormo backup restore /srv/backups --queue mail --overwrite
                """)

        @Argument(help: "Directory of the backups.") var directory: String
        @Option(
            help: "Name of the backup; the newest by default. Required if the directory has several clusters' backups.")
        var name: String?
        @OptionGroup var selection: RestoreSelection
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let session = try ClientSession(flags, name: "backup")
            let entry = try BackupFolder(path: directory).entry(named: name, ofOneCluster: true)
            try entry.requireKnownRelease()
            guard selection.isEmpty else { return try await restoreSelection(of: entry, session) }
            try await entry.verify()
            let progress = BackupProgress()
            try await session.run { client in
                try await progress.show("restoring") {
                    var run = RestoreRun(client: client, entry: entry, progress: progress)
                    try await run.run()
                }
            }
            let restored = SavedBackup(entry, elapsedMs: progress.elapsedMs)
            format.print(
                restored,
                lines: [
                    "\(entry.path) is restored in \(Text.fixed(Double(progress.elapsedMs) / 1_000, digits: 1)) s: "
                        + restored.summary,
                    "users, passwords and tokens are those of the backup now",
                ])
        }

        private func restoreSelection(of entry: BackupFolder.Entry, _ session: ClientSession) async throws {
            let progress = BackupProgress()
            let report = try await session.run { [selection] client in
                try await progress.show(selection.dryRun ? "comparing" : "restoring") {
                    try await PartialRestore(client: client, entry: entry, selection: selection, progress: progress)
                        .run()
                }
            }
            format.print(report, lines: report.lines)
        }
    }
}

/// A backup as people and scripts see it.
struct SavedBackup: Encodable, Sendable {
    let name: String
    let cluster: String
    /// Left out for a salvaged backup, and for one of a release before 0.5.0.
    let clusterId: String?
    let version: String
    let keys: UInt64
    let topics: Int
    let records: UInt64
    let bytes: UInt64
    /// Bytes that were not in the backup before; left out where that is not known.
    let writtenBytes: UInt64?
    let elapsedMs: UInt64?
    /// Of a salvage only: the directories that were read.
    var nodes: [SalvageReport.Node]?
    /// The data that a salvage may lack, or the damage in earlier backups.
    var warnings: [String]?

    init(_ entry: BackupFolder.Entry, written: UInt64? = nil, elapsedMs: UInt64? = nil) {
        let manifest = entry.manifest
        name = entry.name
        cluster = manifest.cluster
        clusterId = manifest.clusterId
        version = manifest.version
        keys = manifest.livingKeys ?? manifest.keys.reduce(0) { $0 + $1.items }
        topics = manifest.topics.count
        records = manifest.partitions.reduce(0) { $0 + $1.recordCount }
        bytes = manifest.parts.reduce(0) { $0 + UInt64($1.bytes) }
        writtenBytes = written
        self.elapsedMs = elapsedMs
    }

    var summary: String {
        "\(Text.grouped(Double(keys))) keys, \(topics) \(topics == 1 ? "topic" : "topics"), \(Text.grouped(Double(records))) records, "
            + Text.size(bytes: bytes)
    }
}
