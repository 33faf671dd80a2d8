import ArgumentParser
import CommandKit
import Settings
import StormoClient
import Wire
import WireTransport

/// `stormo queue`: work queues.
struct QueueCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "queue", abstract: "Create, show and look after work queues, and run a command for each message.",
        subcommands: [
            List.self, Show.self, Create.self, Alter.self, Pause.self, Resume.self, Purge.self, Delete.self, Seek.self,
            Peek.self,
            Redrive.self, Discard.self, QueueWorkCommand.self,
        ],
        defaultSubcommand: List.self)

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List all queues with their backlogs.")

        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let reports = try await QueueCommand.connect(flags) { try await $0.queues().map(QueueReport.init) }
            format.print(["queues": reports], items: reports, lines: QueueReport.lines(reports))
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show a queue's settings and the backlog of each partition.",
            discussion: """
                DEAD counts dead letters, and LOST the records that retention deleted before they were settled. OLDEST is the \
                age of the oldest ready message. Exits with 1 when there is no such queue.
                """, aliases: ["describe"])

        @Argument(help: "The queue.") var queue: String
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            let report = try await QueueCommand.connect(flags) { [queue] in try await QueueCommand.report(queue, by: $0)
            }
            format.print(report, lines: report.lines)
        }
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create a queue, and its topic if that does not exist.",
            discussion:
                "Exits with 1 when the queue exists and differs in a named setting, which 'stormo queue alter' changes."
        )

        @Argument(help: "The queue.") var queue: String
        @Option(help: "The topic whose records it hands out. Default: the queue's name.") var topic: String?
        @Option(parsing: .unconditional, help: ArgumentHelp("Where it starts: \(TopicPlace.help).")) var from = "start"
        @Option(help: "How long a worker has to settle a message before it is delivered again. Default: 30s.")
        var ackWait: String?
        @Option(
            help: "Deliveries before a message becomes a dead letter; with --owns-topic, 0 sets no limit. Default: 5.")
        var maxAttempts: Int?
        @Option(help: "Delays after the first, second and each further nack; the last one repeats. Default: 1s,10s,1m.")
        var backoff: String?
        @Flag(help: "Hand out the records of one key one at a time, in order.") var ordered = false
        @Flag(
            help:
                "Create the topic for this queue alone. It keeps only unsettled messages, and is deleted with the queue."
        )
        var ownsTopic = false
        @Option(help: "The topic for dead letters. Default: QUEUE.dead.") var deadLetterTopic: String?
        @Option(help: "How long one attempt may take with all its extensions. Default: no limit.") var maxRun: String?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            guard TopicInfo.isName(queue), queue.utf8.count <= QueueLimits.nameBytesMax else {
                throw ValidationError(
                    "a queue's name is 1 to \(QueueLimits.nameBytesMax) letters, digits, '_', '-' or '.' (not dots alone)"
                )
            }
            let topic = try TopicCommand.name(topic ?? queue)
            let change = try QueueCommand.change(
                ackWait: ackWait, maxAttempts: maxAttempts, backoff: backoff, deadLetterTopic: deadLetterTopic,
                maxRun: maxRun)
            let start = try QueueCommand.place(from, "--from")
            let report = try await QueueCommand.connect(flags) { [queue, ordered, ownsTopic] client in
                try await client.createQueue(queue, topic: topic, from: start) {
                    change(&$0)
                    if ordered { $0.isOrdered = true }
                    if ownsTopic { $0.ownsTopic = true }
                }
                guard let created = try await client.queue(queue) else { throw QueueError.unknownQueue(queue) }
                await CompactionWarning.print(for: created, by: client)
                return QueueReport(created)
            }
            format.print(report, lines: report.lines)
        }
    }

    struct Purge: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "purge", abstract: "Drop all ready, in-flight and delayed messages of a queue.",
            discussion: """
                Scheduled messages go too if the queue owns its topic. Dead letters stay. On a terminal it asks for --yes. Exits \
                with 3 when only some messages may be gone.
                """)

        @Flag(help: "Yes, drop its messages.") var yes = false
        @OptionGroup var target: Target

        func run() async throws {
            let queue = target.queue
            try TopicCommand.confirm(yes, "drops all messages of queue '\(queue)'")
            try await QueueCommand.connect(target.flags) { try await $0.purgeQueue(queue) }
            target.format.print(["purged": queue], lines: ["\(queue) is purged"])
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "Delete a queue, also when there is none.",
            discussion:
                "Its open dead letters stay, and so does its topic unless the queue owns it. On a terminal it asks for --yes."
        )

        @Argument(help: "The queue.") var queue: String
        @Flag(help: "Yes, forget its progress, and delete its jobs if it owns its topic.") var yes = false
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        func run() async throws {
            try TopicCommand.confirm(
                yes, "forgets which messages of queue '\(queue)' are settled, and deletes a topic that it owns")
            let existed = try await QueueCommand.connect(flags) { [queue] in try await $0.deleteQueue(queue) }
            format.print(["deleted": queue], lines: [existed ? "\(queue) is deleted" : "\(queue) did not exist"])
        }
    }

    struct Seek: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "seek", abstract: "Move a queue to a position in its topic.",
            discussion: """
                Every record from there on is delivered again, acknowledged or not, and no earlier one is. Prints where each \
                partition went. Exits with 3 when it is unknown whether the queue moved.
                """)

        @Argument(help: "The queue.") var queue: String
        @Option(parsing: .unconditional, help: ArgumentHelp("Where: \(TopicPlace.help).")) var to: String
        @Option(help: "Only in this partition.") var partition: UInt32?
        @OptionGroup var flags: ClientFlags
        @OptionGroup var format: OutputOptions

        /// The new positions, as `-o json` prints them.
        private struct Printed: Encodable {
            let queue: String
            let positions: [TopicCommand.Publish.Printed]
        }

        func run() async throws {
            let place = try QueueCommand.place(to, "--to")
            let positions = try await QueueCommand.connect(flags) { [queue, partition] in
                try await $0.seek(queue: queue, partition: partition, to: place)
            }.map { TopicCommand.Publish.Printed(partition: $0.partition, offset: $0.offset) }
            if case .offset(let wanted) = place {
                for went in positions where went.offset != wanted {
                    let end = went.offset < wanted ? "ends at" : "has no record before"
                    Console.warning(
                        "partition \(went.partition) \(end) offset \(went.offset), so the queue went there instead of to \(wanted)"
                    )
                }
            }
            format.print(
                Printed(queue: queue, positions: positions), items: positions,
                lines: positions.map { "\($0.partition)@\($0.offset)" })
        }
    }

    /// Runs `body` with a client, and throws a queue's errors as those that decide the exit code.
    static func connect<Value: Sendable>(
        _ flags: ClientFlags, _ body: @escaping @Sendable (StormoClient) async throws -> Value
    ) async throws -> Value {
        // The nodes see only changed registers, so the audit log takes the subcommand from the session's name.
        let name = "queue " + (CommandLine.arguments.dropFirst(2).first { $0.allSatisfy(\.isLetter) } ?? "list")
        do { return try await ClientSession(flags, name: name).run(body) } catch let error as QueueError {
            switch error {
            case .cluster(let cause): throw cause
            case .invalid: throw ValidationError(error.description)
            default: throw error
            }
        }
    }

    static func milliseconds(_ text: String, _ option: String) throws -> UInt64 {
        if let ms = Quantity.durationMs(text, unit: "s") { return ms }
        throw ValidationError("\(option) takes times such as 500ms, 30s or 5m, found '\(text.prefix(80))'")
    }

    static func backoffMs(_ text: String) throws -> [UInt64] {
        try text.split(separator: ",").map { try milliseconds(String($0), "--backoff") }
    }

    static func runMs(_ text: String) throws -> UInt64? { text == "none" ? nil : try milliseconds(text, "--max-run") }

    static func report(_ name: String, by client: StormoClient) async throws(QueueError) -> QueueReport {
        guard let queue = try await client.queue(name) else { throw .unknownQueue(name) }
        return QueueReport(queue)
    }

    private static func place(_ text: String, _ option: String) throws -> OffsetQuery {
        if let place = TopicPlace.query(text, nowMs: SystemClock.wallMs) { return place }
        throw ValidationError(TopicPlace.problem(option, text))
    }
}
