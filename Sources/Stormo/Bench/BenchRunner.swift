import CommandKit
import Glibc
import Logging
import Settings
import StormoClient
import Synchronization
import Telemetry
import Wire
import WireTransport

/// Runs a benchmark as the settings say, and prints its report.
struct BenchRunner: Sendable {
    private let session: ClientSession
    private let plan: BenchPlan
    private let parameters: [String: Int]
    private let itemName: String?

    /// Reads the settings and finds the cluster and its processes.
    init(_ context: CommandContext, parameters: [String: Int], itemName: String?) throws {
        let settings = context.settings
        session = try ClientSession(context, name: "bench")
        var processes = session.up?.processes ?? []
        if let pids = try settings.optional(BenchSettings.pids) {
            processes = pids.map { UpState.Process(name: "pid-\($0)", pid: $0) }
            if let gone = processes.first(where: { ProcessTimes.of($0.pid) == nil }) {
                throw ConfigurationError.refused("there is no process \(gone.pid): check --pids")
            }
        }
        // Those of an `up` that ended meanwhile are left out.
        processes = processes.filter { ProcessTimes.of($0.pid) != nil }
        plan = BenchPlan(
            concurrencies: try settings.value(BenchSettings.concurrency),
            durationMs: try settings.value(BenchSettings.duration),
            warmUpMs: try settings.value(BenchSettings.warmUp),
            traces: BenchTraces(rawValue: try settings.value(BenchSettings.traces)) ?? .none,
            processes: processes + [UpState.Process(name: "bench", pid: getpid())])
        var parameters = parameters
        if try settings.value(BenchSettings.incompressible) { parameters["incompressible"] = 1 }
        self.parameters = parameters
        self.itemName = itemName
    }

    /// Measures, and prints the report.
    func run(_ workload: some BenchWorkload, _ format: OutputOptions) async throws {
        let results = try await measured { client, progress in
            try await BenchRun(workload: workload, plan: plan, progress: progress).run(client)
        }
        let report = BenchReport(
            workload: workload.title, parameters: parameters, itemName: itemName, processes: plan.processes,
            results: results)
        format.print(report, lines: report.lines)
        if results.allSatisfy({ $0.tally.operations == 0 }) {
            throw BenchMismatch(description: "no operation was answered; `stormo status` may say why")
        }
        try Self.requireNoFailures(report.failures)
    }

    /// Writes each key once, and prints the report. Fails if the time is over first.
    func fill(_ keys: BenchKeys, _ format: OutputOptions) async throws {
        let result = try await measured { client, progress in
            try await KeyFill(keys).run(
                client, limitMs: plan.durationMs, meter: BenchMeter(processes: plan.processes), progress: progress)
        }
        let report = BenchReport(
            workload: "kv fill", parameters: parameters, itemName: nil, processes: plan.processes, results: [result])
        format.print(report, lines: report.lines)
        guard result.tally.operations == keys.count else {
            throw BenchMismatch(
                description: "only \(result.tally.operations) of \(keys.count) keys were written: raise --duration")
        }
    }

    /// The first gateway of the `stormo up` that the cluster was found by.
    var gateway: HostPort? { session.up?.gatewayPorts.first.map { HostPort(host: "127.0.0.1", port: $0) } }

    /// Measures a gateway, and prints the report.
    func http(_ calls: KeyCalls, isWriting: Bool, _ format: OutputOptions) async throws {
        let results = try await measured { client, progress in
            try await HTTPRun(calls: calls, isWriting: isWriting, plan: plan, progress: progress).run(client)
        }
        let report = BenchReport(
            workload: isWriting ? "http put" : "http get", parameters: parameters, itemName: itemName,
            processes: plan.processes, results: results)
        format.print(report, lines: report.lines)
        if results.allSatisfy({ $0.tally.operations == 0 }) {
            throw BenchMismatch(description: "no call was answered well; the report says why")
        }
        try Self.requireNoFailures(report.failures)
    }

    /// Measures records at fixed rates, and prints the report.
    func flow(_ records: BenchRecords, _ topic: String, rates: [Int], logger: Logger, _ format: OutputOptions)
        async throws
    {
        let results = try await measured { client, progress in
            try await FlowRun(records: records, topic: topic, plan: plan, progress: progress)
                .run(client, rates: rates, logger: logger)
        }
        let report = FlowReport(parameters: parameters, processes: plan.processes, results: results)
        format.print(report, lines: report.lines)
        if results.allSatisfy({ $0.acknowledged == 0 }) {
            throw BenchMismatch(description: "no record was acknowledged; `stormo status` may say why")
        }
        try Self.requireNoFailures(report.failures)
    }

    /// Ends the command with exit code 1 if any operation failed, so that a script does not trust the figures.
    static func requireNoFailures(_ count: UInt64) throws(BenchMismatch) {
        guard count > 0 else { return }
        throw BenchMismatch(
            description: "\(count) \(count == 1 ? "operation" : "operations") failed; the report says why")
    }

    /// Runs what measures; how far it is goes to standard error, and is gone afterwards.
    private func measured<Result: Sendable>(
        _ body: @escaping @Sendable (StormoClient, @escaping @Sendable (String) -> Void) async throws -> Result
    ) async throws -> Result {
        let line = Mutex(LiveLine())
        let progress: @Sendable (String) -> Void = { text in line.withLock { $0.show(text, change: nil) } }
        defer { line.withLock { $0.clear() } }
        return try await session.run { client in
            let nodes = await client.fromNodes { client, node throws(ClientError) in try await client.about(node) }
            if nodes.values.contains(where: { $0.version.hasSuffix(ProgramVersion.unoptimisedMark) }) {
                Console.warning("the nodes run a build that is not optimised: start them with 'make up OPTIMISED=1'")
            }
            return try await body(client, progress)
        }
    }
}
