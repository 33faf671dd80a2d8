import ArgumentParser
import CommandKit
import StormoClient

/// `stormo queue work`: runs a command for each message.
struct QueueWorkCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "work", abstract: "Run a command for each message of a queue, one at a time.",
        usage: "stormo queue work <queue> [<options>] -- <command> ...",
        discussion: """
            The command reads the message's value from standard input. Exit code 0 acknowledges the message. Any other \
            outcome returns it to the queue, which retries it after the backoff, or makes it a dead letter after the last \
            attempt. Start more workers to handle more messages at a time.

            The deadline is extended while the command runs. The command is killed if that fails until the deadline, or if \
            this process dies, because another worker then gets the message.

            The environment has STORMO_QUEUE, and STORMO_MESSAGE_ followed by TOPIC, PARTITION, OFFSET, ATTEMPT, TIMESTAMP, \
            KEY, KEY_BASE64 and HEADERS (JSON).

            After SIGINT, SIGTERM or SIGHUP the worker lets the running command finish and exits with 0. A second signal \
            stops the command and returns its message. Exits with 126 or 127 when the command cannot be started.

            Standard output is the command's. With -o json or jsonl, it ends with the numbers of commands that succeeded \
            and failed.
            """)

    @Argument(help: "The queue.") var queue: String
    @Option(help: "Exit after this many messages, whatever their outcome.") var count: Int?
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions
    @Argument(parsing: .postTerminator, help: "The program and its arguments.") var command: [String] = []

    func validate() throws {
        guard !command.isEmpty else {
            throw ValidationError("name the command after '--': stormo queue work jobs -- ./job.sh")
        }
        guard count ?? 1 >= 1 else { throw ValidationError("--count is at least 1") }
    }

    func run() async throws {
        do {
            let tally = try await QueueCommand.connect(flags) { [queue, command, count] client in
                guard let found = try await client.queue(queue) else { throw QueueError.unknownQueue(queue) }
                let worker = QueueWorker(client: client, queue: found, command: command)
                try await Self.runUntilSignal(worker, count: count ?? .max)
                return worker.tally
            }
            format.print(tally, lines: [])
        } catch let failure as ChildProcess.StartFailure {
            Console.error("stormo: \(failure)")
            throw ExitCode(failure.exitCode)
        }
    }

    private static func runUntilSignal(_ worker: QueueWorker, count: Int) async throws {
        let signals = try EndingSignals.takeForService()
        let working = Task { try await worker.run(count: count) }
        let listening = Task { () -> Int32? in
            var received = signals.makeAsyncIterator()
            guard await received.next() != nil else { return nil }
            working.cancel()
            if worker.isBusy { Console.error("stormo: waiting for the command to finish; a second signal stops it") }
            guard let second = await received.next() else { return nil }
            // Giving the message back must not keep the process alive while the cluster is down.
            EndingSignals.exit(128 + second, afterSeconds: UInt32(2 * QueueWorker.stopGraceMs / 1_000))
            await worker.abort()
            return second
        }
        let outcome = await working.result
        listening.cancel()
        if let second = await listening.value { throw ExitCode(128 + second) }
        try outcome.get()
    }
}
