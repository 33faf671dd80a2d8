import ArgumentParser
import Simulation

struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Runs random scenarios, or replays one.")

    @Option(help: "How many scenarios.") var seeds = 1_000
    @Option(help: "The seed of the first one.") var first: UInt64 = 1
    @Option(help: "Replay the scenario of this seed alone.") var seed: UInt64?
    @Flag(help: "Print what happens in the replay.") var trace = false
    @Flag(help: "Check only what clients see, not the rules inside.") var historiesOnly = false
    @Flag(help: "Clients publish to topics and read them, in place of using registers.") var logs = false
    @Flag(help: "Backups are taken of topics, keys and transactions.") var backups = false
    @Flag(help: "Clients are members of consumer groups, in place of using registers.") var groups = false
    @Flag(help: "Clients are the gateways and workers of a queue, in place of using registers.") var queues = false
    @Flag(help: "Clients mix transactions with operations on single keys.") var transactions = false
    @Flag(help: "Clients store, replace and cancel delayed records beside a schedule.") var timers = false
    @Flag(help: "The clocks of one, most or all hosts leap, under running nodes and at a start.") var clocks = false
    @Flag(help: "Clients retry puts and publishes by their write ids.") var retries = false
    @Flag(help: "Clients retry conditional writes and delayed records by their names.") var names = false
    @Flag(help: "Clients repeat requests with idempotency keys through gateways that fail.") var claims = false
    @Flag(help: "A queue and its topic go through restores, unclean elections and late retries.") var recoveries = false
    @Flag(help: "The ring grows and shrinks, and a topic is altered.") var shapes = false
    @Flag(help: "Five to twelve nodes lose some nodes or links.") var outages = false
    @Flag(help: "A zone is cut off, lost and replaced.") var sites = false
    @Flag(help: "Scripts let a cluster age, slow its disks and move its promises.") var drills = false
    @Flag(help: "Clients watch keys and a prefix beside transactions, expiries and changes of the ring.") var watches =
        false
    @Flag(help: "Queues and groups lag behind the default retention.") var readers = false
    @OptionGroup var reduction: ReductionOptions
    @Option(help: "Scenarios at a time.") var jobs = Processors.count

    func run() async throws {
        if let seed { return try replay(seed) }
        let batch = Batch(
            first: first, count: UInt64(max(seeds, 0)), jobs: jobs, checksInvariants: !historiesOnly,
            workload: workload)
        let started = ContinuousClock.now
        var failed: [(seed: UInt64, result: RunResult)] = []
        let statistics = await batch.run { seed, result in
            guard !result.failures.isEmpty else { return true }
            failed.append((seed, result))
            print("seed \(seed) FAILS: \(result.failures[0])")
            Report.say(
                "    replay: stormo-sim run\(workload == .registers ? "" : " --\(workload)") --seed \(seed) --trace"
            )
            return failed.count < 20
        }
        print(Report.text(statistics, elapsed: ContinuousClock.now - started))
        guard failed.isEmpty else { throw ExitCode.failure }
        print("seeds \(first)–\(first + UInt64(max(seeds, 1)) - 1): all promises were kept")
    }

    private var workload: Workload {
        if backups { return .backups }
        if clocks { return .clocks }
        if retries { return .retries }
        if names { return .names }
        if claims { return .claims }
        if recoveries { return .recoveries }
        if shapes { return .shapes }
        if outages { return .outages }
        if watches { return .watches }
        if readers { return .readers }
        if sites { return .sites }
        if drills { return .drills }
        if timers { return .timers }
        return logs ? .logs : groups ? .groups : queues ? .queues : transactions ? .transactions : .registers
    }

    private func replay(_ seed: UInt64) throws {
        let scenario = Scenario(seed: seed, workload).reduced(by: try reduction.reduction())
        let result = Simulator.run(scenario, isTracing: trace, checksInvariants: !historiesOnly)
        for line in result.trace { print(line) }
        for failure in result.failures { print("seed \(seed) FAILS: \(failure)") }
        guard result.failures.isEmpty else { throw ExitCode.failure }
        print("seed \(seed): all promises were kept, digest \(String(result.digest, radix: 16))")
    }
}

/// What to leave out of a scenario.
struct ReductionOptions: ParsableArguments {
    @Option(help: "Kinds of faults to leave out, separated by commas.") var without: String?
    @Option(help: "Faults with a time to keep, as in 0-3,7.") var faults: String?
    @Option(help: "Operations to keep, as in 0-99,120.") var operations: String?
    @Option(help: "Another way of the network to treat the messages.") var jitter: UInt64 = 0

    func reduction() throws -> Reduction {
        var reduction = Reduction()
        for name in (without ?? "").split(separator: ",") {
            guard let kind = FaultKind(rawValue: String(name)) else {
                let known = FaultKind.allCases.map(\.rawValue).joined(separator: ", ")
                throw ValidationError("there is no fault \(name); there are \(known)")
            }
            reduction.without.insert(kind)
        }
        reduction.faults = try list(faults, "--faults")
        reduction.operations = try list(operations, "--operations")
        reduction.jitter = jitter
        return reduction
    }

    private func list(_ text: String?, _ option: String) throws -> IndexList? {
        guard let text else { return nil }
        guard let list = IndexList(text) else {
            throw ValidationError("\(option) takes numbers and ranges as in 0-3,7, or none, not '\(text)'")
        }
        return list
    }
}
