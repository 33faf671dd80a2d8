import ApplicationKit
import CommandKit
import Diagnosis
import Gateway
import Glibc
import NodeCore
import NodeShell
import StormoClient
import Wire
import WireTransport

/// Runs the children of `stormo up`: does what ``SupervisorCore`` decides, reports to it what happens, and informs people.
final class Supervisor: Sendable {
    private enum Event: Sendable {
        case core(SupervisorInput)
        case message(String)
        case tick
    }

    /// How often the status line is renewed, in milliseconds.
    private static let tickMs = 1_000
    /// After how many ticks without an answer of the nodes people learn that it takes long.
    private static let patienceTicks = 15

    private let plan: UpPlan
    private let directory: UpDirectory
    private let environment: [String: String]
    private let client: StormoClient
    private let administrator: FirstAdministrator?
    private let lifeline: ChildPipe
    private let executable = ChildProcess.ownExecutable()

    /// A supervisor of a plan's children, which all get `environment`. `client` watches the cluster, and makes `administrator` in it.
    init(
        plan: UpPlan, directory: UpDirectory, environment: [String: String], client: StormoClient,
        administrator: FirstAdministrator?
    ) throws(FileError) {
        self.plan = plan
        self.directory = directory
        self.environment = environment
        self.client = client
        self.administrator = administrator
        lifeline = try ChildPipe()
    }

    /// Runs until somebody asks it to stop and all children are gone. The result is the exit code.
    func run(policy: RestartPolicy, graceMs: UInt64) async throws(FileError) -> Int32 {
        let signals = try EndingSignals.takeForService()
        // Unbounded, since an exit must not be lost; its content is bounded by the children, the ticks and the signals.
        let (events, source) = AsyncStream.makeStream(of: Event.self)
        let helpers = [
            Task { for await _ in signals { source.yield(.core(.stop)) } },
            Task {
                while !Task.isCancelled {
                    try await Task.sleep(for: .milliseconds(Self.tickMs))
                    source.yield(.tick)
                }
            },
            Task { try await client.run() },
            Task {
                while !Task.isCancelled {
                    do {
                        try await client.waitUntilReady(timeoutMs: 5_000)
                        source.yield(.core(.clusterReady))
                        break
                    } catch { try await Task.sleep(for: .milliseconds(100)) }
                }
                if let text = try await administrator?.make(in: client) { source.yield(.message(text)) }
            },
        ]
        defer { for helper in helpers { helper.cancel() } }
        var run = Run(
            core: SupervisorCore(
                children: plan.children.map { SupervisorCore.Child(name: $0.name, tier: $0.tier) }, policy: policy,
                graceMs: graceMs),
            startedMs: SystemClock.monotonicMs)
        if perform(run.core.handle(.start, nowMs: SystemClock.monotonicMs), &run, source) { return run.exitCode }
        for await event in events {
            switch event {
            case .core(let input):
                note(input, &run)
                if perform(run.core.handle(input, nowMs: SystemClock.monotonicMs), &run, source) { break }
            case .message(let text): run.line.print(text)
            case .tick: tick(&run)
            }
            if run.isOver { break }
        }
        run.line.clear()
        return run.exitCode
    }

    /// What changes while it runs.
    private struct Run {
        var core: SupervisorCore
        let startedMs: UInt64
        var pids: [Int: Int32] = [:]
        var line = LiveLine(on: STDOUT_FILENO, pause: .zero, isStamped: true)
        var lastProcessorUs: UInt64?
        var ticks = 0
        var isReady = false
        var shownAddresses = false
        var isOver = false
        var exitCode: Int32 = 0

        init(core: SupervisorCore, startedMs: UInt64) {
            self.core = core
            self.startedMs = startedMs
        }
    }

    // MARK: Doing what was decided

    /// True when it is over.
    private func perform(
        _ outputs: [SupervisorOutput], _ run: inout Run, _ source: AsyncStream<Event>.Continuation
    ) -> Bool {
        for output in outputs {
            switch output {
            case .spawn(let child):
                let input = spawn(child, &run, source)
                if perform(run.core.handle(input, nowMs: SystemClock.monotonicMs), &run, source) { return true }
            case .terminate(let child): if let pid = run.pids[child] { kill(pid, SIGTERM) }
            case .kill(let child): if let pid = run.pids[child] { kill(pid, SIGKILL) }
            case .restartTimer(let child, let afterMs): timer(afterMs, .restartDue(child: child), source)
            case .graceTimer(let tier, let afterMs): timer(afterMs, .graceOver(tier), source)
            case .say(let text): run.line.print(text)
            case .finished(let code):
                run.isOver = true
                run.exitCode = code
                return true
            }
        }
        return run.isOver
    }

    private func spawn(
        _ child: Int, _ run: inout Run, _ source: AsyncStream<Event>.Continuation
    ) -> SupervisorInput {
        let planned = plan.children[child]
        let log = ChildLog(path: directory.logPath(planned.name))
        let command = ChildCommand(
            executable: planned.executable ?? executable, arguments: planned.arguments, environment: environment,
            logPath: log.path,
            // Whoever protects this process from the end of the terminal means all of it. It stops them by SIGTERM.
            inheritedSignals: EndingSignals.ignored.filter { $0 != SIGTERM })
        do {
            run.pids[child] = try ChildProcess.spawn(command, lifeline: lifeline) { status in
                source.yield(.core(.exited(child: child, status, reason: log.reason(of: status))))
            }
        } catch { return .spawnFailed(child: child, reason: error.description) }
        saveState(run)
        return .spawned(child: child)
    }

    private func timer(_ afterMs: UInt64, _ input: SupervisorInput, _ source: AsyncStream<Event>.Continuation) {
        Task {
            try await Task.sleep(for: .milliseconds(Int64(clamping: afterMs)))
            source.yield(.core(input))
        }
    }

    private func note(_ input: SupervisorInput, _ run: inout Run) {
        switch input {
        case .exited(let child, _, _):
            run.pids[child] = nil
            saveState(run)
        case .clusterReady: run.isReady = true
        case .stop:
            if !run.core.isStopping {
                run.line.print("stopping: agents, then gateways, then nodes (again to kill them)")
            }
        default: return
        }
    }

    private func saveState(_ run: Run) {
        var state = plan.state
        state.supervisor = run.isOver ? nil : getpid()
        state.processes = run.pids.sorted { $0.key < $1.key }.map {
            UpState.Process(name: plan.children[$0.key].name, pid: $0.value)
        }
        do { try directory.save(state) } catch {
            run.line.print("other commands will not find the processes: \(error)")
        }
    }

    // MARK: Messages to people

    private func tick(_ run: inout Run) {
        run.ticks += 1
        if !run.isReady, run.ticks == Self.patienceTicks {
            run.line.print("the nodes do not form a cluster yet; their logs in \(directory.logsPath) may say why")
        }
        if !run.shownAddresses, run.isReady, plan.state.gatewayPorts.allSatisfy({ Ports.answers($0) }) {
            run.shownAddresses = true
            if let ring = client.cluster?.ring, ring.replicationFactor < 3, let note = Redundancy.keys(ring) {
                run.line.print("warning: \(note)")
            }
            for text in addresses { run.line.print(text) }
        }
        let status = status(&run)
        run.line.show(status.text, change: run.core.isStopping ? nil : status.change)
    }

    private var addresses: [String] {
        guard let port = plan.state.gatewayPorts.first else { return ["ready: nodes at \(plan.state.seeds)"] }
        let url = "http://127.0.0.1:\(port)"
        let pages = Applications.all.flatMap { $0.pages } + [.cluster]
        return [
            "ready: " + pages.map { url + $0.path }.joined(separator: ", "),
            "stop with Ctrl-C; `stormo up` over the same data goes on from here",
        ]
    }

    private func status(_ run: inout Run) -> UpStatusLine {
        let cluster = client.cluster
        let times = run.pids.values.compactMap { ProcessTimes.of($0) }
        let processorUs = times.reduce(0) { $0 + $1.processorUs }
        defer { run.lastProcessorUs = processorUs }
        // A child that ended took its times with it: nothing to show for this interval.
        let percent = run.lastProcessorUs.flatMap { last in
            processorUs >= last ? Int((processorUs - last) / UInt64(Self.tickMs * 10)) : nil
        }
        let running = run.pids.keys.map { plan.children[$0].tier }
        let alive = cluster?.members.filter { $0.identity.role == .node && $0.state == .alive }.count ?? 0
        return UpStatusLine(
            elapsedMs: SystemClock.monotonicMs - run.startedMs, nodesAlive: alive,
            nodes: plan.state.nodePorts.count,
            epoch: cluster?.ring?.epoch.rawValue, gatewaysRunning: running.filter { $0 == .gateway }.count,
            gateways: plan.state.gatewayPorts.count, agentsRunning: running.filter { $0 == .agent }.count,
            agents: plan.children.filter { $0.tier == .agent }.count,
            restarts: run.core.children.reduce(0) { $0 + $1.restarts },
            processorPercent: percent, residentBytes: times.reduce(0) { $0 + $1.residentBytes })
    }
}
