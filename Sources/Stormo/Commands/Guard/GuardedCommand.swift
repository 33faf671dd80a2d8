import CommandKit
import Synchronization
import WireTransport

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

/// A user's command that may run only while this process holds a lease for it.
///
/// The command leads a process group of its own. A ``CommandGuard`` process kills that group at the deadline, and stops it when this
/// process dies, so the command does not outlive the lease even if this process is killed or suspended.
final class GuardedCommand: Sendable {
    /// Serializes starts. A pipe is inheritable for a moment, and a guard whose pipe leaked would not notice the end of this process.
    private static let starting = Mutex(())
    /// Linux's `F_SETPIPE_SZ`, which Swift does not import. The call returns the pipe's new capacity in bytes.
    private static let setPipeSize: Int32 = 1_031

    private let group: pid_t
    /// The pipe to the guard; nil once the command has ended, when its group's number may belong to another process.
    private let guardPipe: Mutex<Int32?>
    private let ending: Task<ChildExit, Never>
    private let onEnd: AsyncStream<ChildExit>.Continuation

    private init(group: pid_t, guardPipe: Int32) {
        let (exits, onEnd) = AsyncStream.makeStream(of: ChildExit.self)
        self.group = group
        self.guardPipe = Mutex(guardPipe)
        self.onEnd = onEnd
        ending = Task { await exits.first { _ in true } ?? .code(-1) }
    }

    /// Starts a command with the standard output and error of this process.
    /// - Parameters:
    ///   - arguments: the program, which is looked up in `PATH`, and its arguments.
    ///   - variables: added to the environment of this process.
    ///   - input: the command's standard input; nil for that of this process.
    ///   - deadlineMs: when the guard kills the command, by `SystemClock.monotonicMs`; nil for never.
    static func start(
        _ arguments: [String], variables: [String: String], input: [UInt8]? = nil, deadlineMs: UInt64?
    ) throws -> GuardedCommand {
        try starting.withLock { _ in
            let inputPipe = try input.map { _ in try ChildPipe() }
            defer { if let inputPipe { close(inputPipe.readEnd) } }
            if let input, let inputPipe { try feed(input, to: inputPipe.writeEnd) }
            let pipe = try ChildPipe()
            defer { close(pipe.readEnd) }
            var guardID: pid_t?
            do {
                // A guard has every signal blocked, and does not hold this process's output open.
                let watcher = try ChildProcess.start(
                    "/proc/self/exe", arguments: [CommandGuard.name], environment: environment(adding: [:]),
                    input: pipe.readEnd, output: .appended(path: "/dev/null"), inheriting: EndingSignals.ignored,
                    blocksSignals: true)
                guardID = watcher
                let group = try ChildProcess.start(
                    arguments[0], searchesPath: true, arguments: arguments, environment: environment(adding: variables),
                    input: inputPipe?.readEnd, output: .inherited, inheriting: EndingSignals.ignored)
                let command = GuardedCommand(group: group, guardPipe: pipe.writeEnd)
                command.setDeadline(deadlineMs ?? .max)
                guard DetachedThread.start({ command.reap(guardID: watcher) }) else {
                    kill(-group, SIGKILL)
                    throw ChildProcess.StartFailure(program: arguments[0], errorNumber: EAGAIN)
                }
                return command
            } catch {
                if let guardID { dismiss(guardID) }
                close(pipe.writeEnd)
                throw error
            }
        }
    }

    /// Returns when the command has ended and the rest of its process group has been killed. Cancellation does not end the wait.
    func wait() async -> ChildExit { await ending.value }

    /// Sends a signal to the command's process group.
    func signal(_ number: Int32) {
        guardPipe.withLock { pipe in if pipe != nil { kill(-group, number) } }
    }

    /// Moves the moment at which the guard kills the command, by `SystemClock.monotonicMs`.
    func setDeadline(_ deadlineMs: UInt64) {
        let order = CommandGuard.Order(group: group, deadlineMs: deadlineMs)
        // If the guard was killed, `stop` still ends the command.
        guardPipe.withLock { pipe in if let pipe { try? Descriptor.writeAll(order.bytes, to: pipe) } }
    }

    /// Sends SIGTERM, then SIGKILL after `graceMs`, and returns when the command has ended.
    @discardableResult
    func stop(graceMs: UInt64) async -> ChildExit {
        signal(SIGTERM)
        signal(SIGCONT)
        let killer = Task {
            try await Task.sleep(for: .milliseconds(graceMs))
            signal(SIGKILL)
        }
        defer { killer.cancel() }
        return await wait()
    }

    // MARK: The end

    /// Blocks until the command has ended.
    private func reap(guardID: pid_t) {
        var terminal = TerminalLoan(group: group)
        var exit: ChildExit?
        while exit == nil {
            var status: Int32 = 0
            if waitpid(group, &status, WUNTRACED) < 0 {
                if errno != EINTR { exit = .code(-1) }
            } else if status & 0xFF == 0x7F {
                terminal.resume(after: (status >> 8) & 0xFF)
            } else {
                exit = ChildExit(waitStatus: status)
            }
        }
        terminal.end()
        guardPipe.withLock { pipe in
            // Processes that the command left behind would go on without the lease.
            kill(-group, SIGKILL)
            Self.dismiss(guardID)
            if let open = pipe.take() { close(open) }
        }
        if let exit { onEnd.yield(exit) }
    }

    private static func dismiss(_ guardID: pid_t) {
        kill(guardID, SIGKILL)
        while waitpid(guardID, nil, 0) < 0, errno == EINTR {}
    }

    // MARK: The start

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
        var entries: [String] = []
        var next = environ
        while let entry = next.pointee {
            entries.append(String(cString: entry))
            next += 1
        }
        return entries.filter { entry in !replaced.contains { entry.hasPrefix($0) } }
            + variables.map { "\($0.key)=\($0.value)" }.sorted()
    }
}

/// Lends the terminal to a command's process group once the command uses it. Until then the other programs of a pipeline keep it.
private struct TerminalLoan {
    private let group: pid_t
    /// The terminal, while it is lent.
    private var descriptor: Int32?

    init(group: pid_t) { self.group = group }

    /// Continues a command that the terminal has stopped. Ctrl-Z is undone, because the shell would not get the terminal back.
    mutating func resume(after signal: Int32) {
        if descriptor == nil, signal == SIGTTIN || signal == SIGTTOU {
            let terminal = open("/dev/tty", O_RDWR | O_CLOEXEC)
            guard terminal >= 0 else { return }
            guard tcgetpgrp(terminal) == getpgrp(), tcsetpgrp(terminal, group) == 0 else {
                close(terminal)
                return
            }
            descriptor = terminal
        }
        if descriptor != nil, signal != SIGSTOP { kill(-group, SIGCONT) }
    }

    /// Takes the terminal back. The calling thread blocks SIGTTOU, which would otherwise stop this process for doing so.
    mutating func end() {
        guard let terminal = descriptor.take() else { return }
        var blocked = sigset_t()
        sigemptyset(&blocked)
        sigaddset(&blocked, SIGTTOU)
        pthread_sigmask(SIG_BLOCK, &blocked, nil)
        tcsetpgrp(terminal, getpgrp())
        close(terminal)
    }
}

extension ChildExit {
    /// The exit code that a shell reports: 128 plus the number for a signal.
    var shellCode: Int32 {
        switch self {
        case .code(let code): code
        case .signal(let signal): 128 + signal
        }
    }
}
