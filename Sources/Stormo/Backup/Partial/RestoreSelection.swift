import ArgumentParser
import Wire

/// The flags that select a part of a backup.
struct RestoreSelection: ParsableArguments, Sendable {
    @Option(
        name: .customLong("prefix"),
        help: ArgumentHelp("Restore the keys with this prefix. Can be repeated.", valueName: "prefix"))
    var prefixes: [String] = []
    @Option(
        name: .customLong("topic"),
        help: ArgumentHelp(
            "Restore this topic with its consumer group positions, delayed records and schedules. Can be repeated.",
            valueName: "topic"))
    var topics: [String] = []
    @Option(
        name: .customLong("queue"),
        help: ArgumentHelp("Restore this queue, and its topic if that is missing. Can be repeated.", valueName: "queue")
    )
    var queues: [String] = []
    @Option(
        name: .customLong("as"),
        help: ArgumentHelp("Another name for the one selected prefix, topic or queue.", valueName: "name"))
    var newName: String?
    @Flag(help: "Replace selected keys, topics and queues that exist. A replaced topic loses its later records.")
    var overwrite = false
    @Flag(help: "Report what a restore of the selection would do, and change nothing.")
    var dryRun = false

    /// Whether the whole backup is meant.
    var isEmpty: Bool { prefixes.isEmpty && topics.isEmpty && queues.isEmpty }

    func validate() throws {
        guard !isEmpty || (newName == nil && !overwrite && !dryRun) else {
            throw ValidationError("--as, --overwrite and --dry-run need --prefix, --topic or --queue")
        }
        guard let newName else { return }
        guard prefixes.count + topics.count + queues.count == 1 else {
            throw ValidationError("--as needs exactly one --prefix, --topic or --queue")
        }
        guard topics.isEmpty || TopicInfo.isName(newName) else {
            throw ValidationError(
                "--as: a topic's name is 1 to \(WireLimits.nameBytesMax) letters, digits, '_', '-' or '.', found '\(newName)'"
            )
        }
    }
}
