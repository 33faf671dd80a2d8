import CommandKit
import Glibc
import Synchronization

/// A user's command that may run only while this process holds a lease for it.
///
/// A ``CommandGuard`` process starts the command, and stops it with all its descendants at the deadline or when this process dies. So
/// they do not outlive the lease even if this process is killed or suspended.
final class GuardedCommand: Sendable {
    /// Linux's `F_SETPIPE_SZ`, which Swift does not import. The call returns the pipe's new capacity in bytes.
    private static let setPipeSize: Int32 = 1_031

    private let program: String
    private let channel: GuardChannel
    /// Keeps the bytes of two orders apart.
    private let sending = Mutex(())
    private let report: Task<GuardReport, Never>

    private init(program: String, channel: GuardChannel, reports: AsyncStream<GuardReport>) {
        (self.program, self.channel) = (program, channel)
        report = Task { await reports.first { _ in true } ?? Self.lostGuard }
    }

    /// Starts a command with the standard output and error of this process. ``wait()`` tells whether the program could be run.
    /// - Parameters:
    ///   - arguments: the program, which is looked up in `PATH`, and its arguments.
    ///   - variables: added to the environment of this process.
    ///   - input: the command's standard input; nil for that of this process.
    ///   - deadlineMs: when the guard kills the command, by `SystemClock.monotonicMs`.
    static func start(
        _ arguments: [String], variables: [String: String], input: [UInt8]? = nil, deadlineMs: UInt64
    ) throws -> GuardedCommand {
        let (channel, guardsEnd) = try GuardChannel.pair()
        let (reports, source) = AsyncStream.makeStream(of: GuardReport.self)
        let command = GuardedCommand(program: arguments[0], channel: channel, reports: reports)
        do {
            defer { close(guardsEnd.descriptor) }
            try GuardReaper.start {
                try startGuard(of: arguments[0], variables: variables, input: input, keeping: guardsEnd.descriptor)
            } onExit: {
                command.finish(into: source)
            }
        } catch {
            source.finish()
            throw error
        }
        command.send(.start(arguments: arguments, deadlineMs: deadlineMs))
        return command
    }

    deinit { close(channel.descriptor) }

    /// Returns when the command and all its descendants, except for daemons, have ended. Cancellation does not end the wait.
    func wait() async throws(ChildProcess.StartFailure) -> CommandEnd {
        switch await report.value {
        case .ended(let end): return end
        case .notStarted(let errorNumber): throw ChildProcess.StartFailure(program: program, errorNumber: errorNumber)
        }
    }

    /// Sends a signal to the command's own process group.
    func signal(_ number: Int32) { send(.signal(number)) }

    /// Moves the moment at which the guard kills the command, by `SystemClock.monotonicMs`.
    func setDeadline(_ deadlineMs: UInt64) { send(.deadline(ms: deadlineMs)) }

    /// Has the command and its descendants get SIGTERM now, and SIGKILL after `graceMs`.
    func stop(graceMs: UInt64) { send(.stop(graceMs: graceMs)) }

    private func send(_ order: GuardOrder) { sending.withLock { _ in channel.send(order) } }

    // MARK: The end

    private static let lostGuard = GuardReport.ended(CommandEnd(exit: .signal(SIGKILL), cause: .lostGuard))

    private func finish(into source: AsyncStream<GuardReport>.Continuation) {
        // A child that is just starting may hold a copy of the guard's end, so the read must not wait for that to close.
        shutdown(channel.descriptor, Int32(SHUT_RDWR))
        if let report = channel.receiveReport() {
            source.yield(report)
            return
        }
        // The calling thread must go on collecting the processes that are killed.
        let clearUp: @Sendable () -> Void = {
            GuardReaper.killUnguarded()
            source.yield(Self.lostGuard)
        }
        if !DetachedThread.start(clearUp) { Task.detached { clearUp() } }
    }

    // MARK: The start

    /// A pipe is inheritable for a moment, so this must not run beside another start.
    private static func startGuard(of program: String, variables: [String: String], input: [UInt8]?, keeping: Int32)
        throws -> pid_t
    {
        let pipe = try input.map { _ in try ChildPipe() }
        defer { if let pipe { close(pipe.readEnd) } }
        if let input, let pipe { try feed(input, to: pipe.writeEnd) }
        do {
            return try ChildProcess.start(
                "/proc/self/exe", arguments: [CommandGuard.name] + ([keeping] + GivenDescriptors.all).map(String.init),
                environment: environment(adding: variables), input: pipe?.readEnd, output: .inherited,
                inheriting: EndingSignals.ignored, blocksSignals: true, keeping: keeping)
        } catch { throw ChildProcess.StartFailure(program: "the guard of \(program)", errorNumber: error.errorNumber) }
    }

    /// Writes `input` and closes the pipe. A command need not read its input.
    ///
    /// The death of this process would look like the end of the input, so the pipe gets all of it before the command starts.
    /// Only if the system refuses a pipe of that size is it written in the background.
    private static func feed(_ input: [UInt8], to pipe: Int32) throws(FileError) {
        let fill: @Sendable () -> Void = {
            try? Descriptor.writeAll(input, to: pipe)
            close(pipe)
        }
        if fcntl(pipe, setPipeSize, Int32(clamping: input.count)) >= input.count { return fill() }
        guard !DetachedThread.start(fill) else { return }
        close(pipe)
        throw FileError(path: "standard input", reason: "no thread left to write it with")
    }

    private static func environment(adding variables: [String: String]) -> [String] {
        let replaced = ([InternalVariables.lifeline] + variables.keys).map { "\($0)=" }
        return ChildProcess.environment.filter { entry in !replaced.contains { entry.hasPrefix($0) } }
            + variables.map { "\($0.key)=\($0.value)" }.sorted()
    }
}
