import ArgumentParser
import CommandKit
import StormoClient
import WireTransport

/// `stormo queue work`: runs a command for each message.
struct QueueWorkCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "work", abstract: "Run a command for each message of one or more queues.",
        usage: "stormo queue work <queue> [<more-queues> ...] [<options>] -- <command> ...",
        discussion: """
            The command reads the message's value from standard input. Exit code 0 acknowledges the message. Any other \
            outcome returns it to the queue, which retries it after the backoff, or makes it a dead letter after the last \
            attempt. Of several queues, the first one that has a message is served.

            The deadline is extended while the command runs. The command and its descendants are stopped if that fails until \
            the deadline, or if this process dies, because another worker then gets the message. Processes that outlive the \
            command are stopped after half a second, unless they have a session of their own. A message that two workers \
            have died with runs alone.

            The environment has STORMO_QUEUE, and STORMO_MESSAGE_ followed by ID, TOPIC, PARTITION, OFFSET, ATTEMPT, TIMESTAMP, \
            KEY, KEY_BASE64 and HEADERS (JSON).

            After SIGINT, SIGTERM or SIGHUP the worker lets the running commands finish and exits with 0. A further signal, \
            a second or more later, stops them and returns their messages. Exits with 126 or 127 when the command \
            cannot be started.

            Standard output is the command's. With -o json or jsonl, it ends with the numbers of commands that succeeded \
            and failed.
            """)

    /// Signals within this time are one request: a launcher forwards its own copy of a signal to the process group.
    private static let signalCopiesMs: UInt64 = 1_000

    @Argument(help: "The queue.") var queue: String
    // Debug builds of ArgumentParser refuse a command with two lists of arguments, even though `--` separates them.
    #if DEBUG
        @Argument(help: "Queues of lower priority, and after -- the program and its arguments.")
        var rest: [String] = []
        private var moreQueues: [String] { Array(rest.dropLast(command.count)) }
        private var command: [String] {
            let count = CommandLine.arguments.drop(while: { $0 != "--" }).dropFirst().count
            return count > rest.count ? [] : Array(rest.suffix(count))
        }
    #else
        @Argument(help: "Queues of lower priority.") var moreQueues: [String] = []
        @Argument(parsing: .postTerminator, help: "The program and its arguments.") var command: [String] = []
    #endif
    @Option(help: "Commands that run at a time, up to 256.") var concurrency = 1
    @Option(help: "Stop a command after this time, as in 2m, and count the attempt as failed.") var timeLimit: String?
    @Option(help: "Exit after this many messages, whatever their outcome.") var count: Int?
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func validate() throws {
        guard !command.isEmpty else {
            throw ValidationError("name the command after '--': stormo queue work jobs -- ./job.sh")
        }
        guard count ?? 1 >= 1 else { throw ValidationError("--count is at least 1") }
        guard (1...256).contains(concurrency) else { throw ValidationError("--concurrency is 1 to 256") }
    }

    func run() async throws {
        let limitMs = try timeLimit.map { try QueueCommand.milliseconds($0, "--time-limit") }
        guard limitMs.map(QueueLimits.runMs.contains) ?? true else {
            throw ValidationError("--time-limit is 100ms to 7d")
        }
        let names = [queue] + moreQueues
        do {
            let tally = try await QueueCommand.connect(flags) { [command, count, concurrency] client in
                var queues: [QueueInfo] = []
                for name in names {
                    guard let found = try await client.queue(name) else { throw QueueError.unknownQueue(name) }
                    queues.append(found)
                }
                let worker = QueueWorker(client: client, queues: queues, command: command, limitMs: limitMs)
                try await Self.runUntilSignal(worker, count: count ?? .max, concurrency: concurrency)
                return worker.tally
            }
            format.print(tally, lines: [])
        } catch let failure as ChildProcess.StartFailure {
            Console.error("stormo: \(failure)")
            throw ExitCode(failure.exitCode)
        }
    }

    private static func runUntilSignal(_ worker: QueueWorker, count: Int, concurrency: Int) async throws {
        let signals = try EndingSignals.takeForService()
        let working = Task { try await worker.run(count: count, concurrency: concurrency) }
        let listening = Task { () -> Int32? in
            var received = signals.makeAsyncIterator()
            guard await received.next() != nil else { return nil }
            let copiesEndMs = SystemClock.monotonicMs + signalCopiesMs
            working.cancel()
            if worker.isBusy { Console.error("stormo: waiting for the command to finish; a second signal stops it") }
            var second = await received.next()
            while second != nil, SystemClock.monotonicMs < copiesEndMs { second = await received.next() }
            guard let second else { return nil }
            // Giving the message back must not keep the process alive while the cluster is down.
            EndingSignals.exit(128 + second, afterSeconds: UInt32(2 * GuardCore.graceMs / 1_000))
            worker.abort()
            return second
        }
        let outcome = await working.result
        listening.cancel()
        if let second = await listening.value { throw ExitCode(128 + second) }
        try outcome.get()
    }
}
