package import Glibc

/// How a process ended.
package enum ChildExit: Hashable, Sendable, CustomStringConvertible {
    /// By itself, with a code.
    case code(Int32)
    /// By a signal.
    case signal(Int32)

    /// Reads what `waitpid` gave.
    package init(waitStatus: Int32) {
        let signal = waitStatus & 0x7F
        self = signal == 0 ? .code((waitStatus >> 8) & 0xFF) : .signal(signal)
    }

    /// The signal that has suspended a process; nil if `waitpid` has reported its end.
    package static func stopSignal(waitStatus: Int32) -> Int32? {
        waitStatus & 0xFF == 0x7F ? (waitStatus >> 8) & 0xFF : nil
    }

    package var description: String {
        switch self {
        case .code(let code): "exit code \(code)"
        case .signal(let signal): "signal \(signal), \(String(cString: strsignal(signal)))"
        }
    }
}

/// Starts other programs.
package enum ChildProcess {
    /// The program could not be started.
    package struct StartFailure: Error, CustomStringConvertible {
        let program: String
        /// As in errno(3).
        package let errorNumber: Int32

        /// The failure of `program` with an `errno`.
        package init(program: String, errorNumber: Int32) {
            self.program = program
            self.errorNumber = errorNumber
        }

        /// The cause, in the system's words.
        package var reason: String { Files.text(ofError: errorNumber) }
        package var description: String { "cannot run \(program): \(reason)" }
        /// As in shells: 127 for a program that does not exist, otherwise 126.
        package var exitCode: Int32 { errorNumber == ENOENT ? 127 : 126 }
    }

    /// Where a child's standard output and standard error go.
    package enum Output {
        case inherited
        case descriptor(Int32)
        case appended(path: String)
    }

    /// The environment of this process, as `NAME=VALUE`.
    package static var environment: [String] {
        sequence(first: environ) { $0 + 1 }.prefix { $0.pointee != nil }
            .compactMap { $0.pointee.map { String(cString: $0) } }
    }

    /// Starts the leader of a new process group. Signals other than `inherited` get their default effect.
    /// - Parameters:
    ///   - input: the child's standard input; nil for that of this process.
    ///   - kept: a descriptor that the child gets under the same number, although other children do not.
    package static func start(
        _ program: String, searchesPath: Bool = false, arguments: [String], environment: [String], input: Int32?,
        output: Output, inheriting inherited: [Int32] = [], blocksSignals: Bool = false, keeping kept: Int32? = nil
    ) throws(StartFailure) -> pid_t {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        if let input { posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO) }
        if let kept { posix_spawn_file_actions_adddup2(&actions, kept, kept) }
        for standard in [STDOUT_FILENO, STDERR_FILENO] {
            switch output {
            case .inherited: break
            case .descriptor(let descriptor): posix_spawn_file_actions_adddup2(&actions, descriptor, standard)
            case .appended(let path):
                posix_spawn_file_actions_addopen(&actions, standard, path, O_WRONLY | O_CREAT | O_APPEND, 0o644)
            }
        }
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var defaults = sigset_t()
        var blocked = sigset_t()
        sigfillset(&defaults)
        for signal in inherited { sigdelset(&defaults, signal) }
        if blocksSignals { sigfillset(&blocked) } else { sigemptyset(&blocked) }
        posix_spawnattr_setsigdefault(&attributes, &defaults)
        posix_spawnattr_setsigmask(&attributes, &blocked)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK))

        let arguments = arguments.map { strdup($0) } + [nil]
        let environment = environment.map { strdup($0) } + [nil]
        defer { for case let text? in arguments + environment { free(text) } }
        var pid = pid_t()
        let result =
            searchesPath
            ? posix_spawnp(&pid, program, &actions, &attributes, arguments, environment)
            : posix_spawn(&pid, program, &actions, &attributes, arguments, environment)
        guard result == 0 else { throw StartFailure(program: program, errorNumber: result) }
        return pid
    }
}

/// A pipe whose ends are closed in every child, apart from those that a child is given.
package struct ChildPipe: Sendable {
    /// The descriptor to read from.
    package let readEnd: Int32
    /// The descriptor to write to.
    package let writeEnd: Int32

    /// Opens the pipe.
    package init() throws(FileError) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw .system("pipe") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        (readEnd, writeEnd) = (ends[0], ends[1])
    }
}
