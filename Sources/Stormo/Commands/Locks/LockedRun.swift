import CommandKit
import Glibc
import StormoClient
import Synchronization
import Wire
import WireTransport

/// One run of a command under a lock: wait, start, renew, release.
struct LockedRun: Sendable {
    /// The exit code when the wait ends without the lock (EX_TEMPFAIL of sysexits.h).
    static let busyCode: Int32 = 75
    /// The exit code when the command was stopped for want of the lock (EX_UNAVAILABLE).
    static let lostCode: Int32 = 69
    private static let forwardedSignals = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2]
    /// Pauses between failed renewals, in ms.
    private static let retryPauseMs: ClosedRange<UInt64> = 50...500
    private static let notRenewed = "could not be renewed in time"

    let name: String
    let owner: String
    let ttlMs: UInt64
    let waitMs: UInt64
    let arguments: [String]

    /// Returns the exit code. A signal that arrives before the command starts ends the wait instead.
    func run(on client: StormoClient) async throws -> Int32 {
        let signals = try EndingSignals.take(Self.forwardedSignals)
        let relay = SignalRelay()
        let startMs = SystemClock.monotonicMs
        let waiting = Task { try await client.acquire(name, owner: owner, ttlMs: ttlMs, waitMs: waitMs) }
        let forwarding = Task { for await signal in signals where !relay.forward(signal) { waiting.cancel() } }
        defer { forwarding.cancel() }
        let outcome: LockOutcome
        do { outcome = try await waiting.value } catch {
            guard error is CancellationError, let signal = relay.earlySignal else { throw error }
            return 128 + signal
        }
        switch outcome {
        case .held(let lock):
            Console.error("stormo: the lock \"\(name)\" is held\(lock.map { " by \($0.owner)" } ?? "")")
            return Self.busyCode
        case .acquired(let lock, let waitedMs):
            let schedule = LeaseSchedule(
                ttlMs: ttlMs, driftMs: client.configuration.clockDriftMaxMs, sinceMs: startMs + waitedMs)
            let code = await runCommand(lock.token, schedule, relay, client)
            do { _ = try await client.release(name, token: lock.token) } catch {
                Console.error("stormo: the lock \"\(name)\" was not released, so its lease has to expire: \(error)")
            }
            return code
        }
    }

    private func runCommand(
        _ token: Ballot, _ schedule: LeaseSchedule, _ relay: SignalRelay, _ client: StormoClient
    ) async -> Int32 {
        guard SystemClock.monotonicMs < schedule.terminateAtMs else {
            Console.error("stormo: acquiring the lock \"\(name)\" took most of its lease; use a longer --ttl")
            return Self.lostCode
        }
        do {
            let variables = [InternalVariables.lockName: name, InternalVariables.lockToken: token.description]
            let started = try relay.start {
                try GuardedCommand.start(arguments, variables: variables, deadlineMs: schedule.killAtMs)
            }
            guard let command = started else { return 128 + (relay.earlySignal ?? SIGINT) }
            let reason = await supervise(command, token, schedule, client)
            let end = try await command.wait()
            if let remark = end.remark { Console.error("stormo: \(remark)") }
            if end.cause == .stopped {
                // The guard acts first if this process was suspended.
                Console.error("stormo: stopped the command, because the lock \"\(name)\" \(reason ?? Self.notRenewed)")
            }
            return end.cause == .itself ? end.exit.shellCode : Self.lostCode
        } catch {
            Console.error("stormo: \(error)")
            return (error as? ChildProcess.StartFailure)?.exitCode ?? CommandExit.failure
        }
    }

    /// Returns when the command and its descendants have ended, with the reason if it has stopped them.
    private func supervise(
        _ command: GuardedCommand, _ token: Ballot, _ first: LeaseSchedule, _ client: StormoClient
    ) async -> String? {
        let shared = SharedSchedule(first)
        return await withTaskGroup(of: String?.self) { group in
            group.addTask {
                _ = try? await command.wait()
                return nil
            }
            group.addTask { try? await renewUntilLost(command, token, shared, client) }
            // A task of its own, because a renewal can hang for longer than the lease lasts.
            group.addTask {
                while SystemClock.monotonicMs < shared.value.terminateAtMs {
                    guard (try? await Self.sleep(untilMs: shared.value.terminateAtMs)) != nil else { return nil }
                }
                return Self.notRenewed
            }
            let reason = await group.next().flatMap(\.self)
            group.cancelAll()
            command.stop(graceMs: first.graceMs)
            return reason
        }
    }

    private func renewUntilLost(
        _ command: GuardedCommand, _ token: Ballot, _ shared: SharedSchedule, _ client: StormoClient
    ) async throws -> String {
        var backoff = Backoff(pauseMs: Self.retryPauseMs)
        while true {
            try await Self.sleep(untilMs: shared.value.renewAtMs)
            let askedMs = SystemClock.monotonicMs
            guard let answer = try? await client.renew(name, token: token, ttlMs: ttlMs) else {
                try await Task.sleep(for: .milliseconds(backoff.nextMs()))
                continue
            }
            guard answer.applied else { return "was lost" }
            backoff.reset()
            command.setDeadline(shared.renew(sinceMs: askedMs).killAtMs)
        }
    }

    private static func sleep(untilMs: UInt64) async throws {
        try await Task.sleep(for: .milliseconds(untilMs - min(untilMs, SystemClock.monotonicMs)))
    }
}

/// The schedule of the present lease, which renewals move.
private final class SharedSchedule: Sendable {
    private let schedule: Mutex<LeaseSchedule>

    init(_ schedule: LeaseSchedule) { self.schedule = Mutex(schedule) }

    var value: LeaseSchedule { schedule.withLock { $0 } }

    func renew(sinceMs: UInt64) -> LeaseSchedule {
        schedule.withLock { schedule in
            schedule.sinceMs = sinceMs
            return schedule
        }
    }
}

/// Orders signals and the command's start: a signal either reaches the command or prevents its start.
private final class SignalRelay: Sendable {
    private let state = Mutex<(command: GuardedCommand?, earlySignal: Int32?)>((nil, nil))

    /// The signal that arrived before the command started.
    var earlySignal: Int32? { state.withLock { $0.earlySignal } }

    /// Returns false if there is no command yet.
    func forward(_ signal: Int32) -> Bool {
        state.withLock { state in
            if let command = state.command { command.signal(signal) } else { state.earlySignal = signal }
            return state.command != nil
        }
    }

    /// Starts the command; nil if a signal came first.
    func start(_ start: () throws -> GuardedCommand) throws -> GuardedCommand? {
        try state.withLock { state in
            if state.earlySignal == nil { state.command = try start() }
            return state.command
        }
    }
}
