import ArgumentParser
import CommandKit
import StormoClient

extension BackupCommand {
    struct Abandon: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "abandon", abstract: "Give up the unfinished restore of a topic.",
            discussion: """
                The topic keeps all records that it has, and its delayed records and schedules fire again. Stop the restore first. \
                Exits with 1 when the topic has no unfinished restore.
                """)

        @Argument(help: "The topic, as 'stormo status' names it.") var topic: String
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let wasPaused = try await ClientSession(flags, name: "backup").run { [topic] client in
                try await client.endRestore(ofTopic: topic)
            }
            guard wasPaused else { throw BackupError.selection("topic '\(topic)' has no unfinished restore") }
            format.print(
                ["topic": topic],
                lines: [
                    "topic \(topic) stays as it is and may lack saved records; its delayed records and schedules fire again"
                ])
        }
    }
}
