import ArgumentParser
import CommandKit
import QueueCore
import StormoClient

extension BackupCommand {
    struct Run: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "run", abstract: "Save backups on a schedule, prune old ones, and copy each new one off-site.",
            discussion: """
                It runs until it is interrupted, and saves at once if the cluster has missed a time. Several hosts may run it: one \
                of them saves each backup, into its own directory. Pruning never removes the newest backup that verifies, nor \
                another cluster's backup. It waits while the cluster holds only accounts, and does not start saving into the \
                directory of a cluster that this one was not restored from.
                  stormo backup run /srv/backups --keep 24h,14d --then 'stormo-vault copy vault@vault.example.org: "$1" "$2"'
                """)

        /// The pause between attempts to connect again.
        private static let reconnectPause: Duration = .seconds(5)

        @Argument(help: "Directory of the backups.") var directory: String
        @Option(help: "When to save: the five fields of a crontab line, in UTC.") var cron = "17 * * * *"
        @Option(
            help: ArgumentHelp(
                "Keep only the newest backup of so many minutes, hours, days and weeks, as in 60m,24h,14d,8w. All stay by default.",
                valueName: "periods"))
        var keep: BackupRetention?
        @Option(
            help: ArgumentHelp(
                "A shell command to run after each backup. $1 is the new folder, and $2 the cluster's id.",
                valueName: "command"))
        var then: String?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func validate() throws {
            _ = try times()
            if format.output == .json {
                throw ValidationError("a list without an end is no JSON document: give -o jsonl")
            }
        }

        private func times() throws -> CronExpression {
            do { return try CronExpression(cron) } catch { throw ValidationError("--cron: \(error.detail)") }
        }

        func run() async throws {
            let session = try ClientSession(flags, name: "backup")
            try Files.makeDurableDirectory(directory)
            let save = BackupSave(folder: BackupFolder(path: directory), cluster: session.configuration.clusterName)
            let copier = then.flatMap {
                $0.isEmpty ? nil : BackupCopier(CopyCommand(text: $0, printsToErrors: format.output != .table))
            }
            let follow: @Sendable (StormoClient) async throws -> Void = { [keep, format, times = try times()] client in
                var schedule = BackupSchedule(
                    client: client, save: save, times: times, retention: keep, copier: copier, format: format)
                try await schedule.runUntilDisconnected()
            }
            // A copy outlasts the connection, because the last backup of a lost cluster matters most.
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask { await copier?.run() }
                defer { group.cancelAll() }
                try await session.runUntilInterrupt(follow)
                try await ClientSession.untilInterrupt { try await Self.reconnect(session, follow) }
            }
        }

        /// A client stays with the cluster that it found first, so only a new one reaches a cluster that was rebuilt.
        private static func reconnect(
            _ session: ClientSession, _ follow: @escaping @Sendable (StormoClient) async throws -> Void
        ) async throws {
            var reported = ""
            while true {
                try await Task.sleep(for: reconnectPause)
                session.reloadCredentials()
                do {
                    try await session.run(follow)
                    reported = ""
                } catch {
                    try Task.checkCancellation()
                    if reported != "\(error)" { Console.warning("no backup can be saved: \(error)") }
                    reported = "\(error)"
                }
            }
        }
    }
}
