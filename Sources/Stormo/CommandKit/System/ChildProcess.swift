#if canImport(Glibc)
    package import Glibc
#else
    package import Musl
#endif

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

    package var description: String {
        switch self {
        case .code(let code): "exit code \(code)"
        case .signal(let signal): "signal \(signal), \(String(cString: strsignal(signal)))"
        }
    }
}

/// Helpers for `posix_spawn`.
package enum ChildProcess {
    /// Calls `body` with the attributes of a child that leads a new process group. Signals other than `inherited` get their default effect.
    package static func withGroupAttributes<Result>(
        inheriting inherited: [Int32], blocksSignals: Bool = false, _ body: (UnsafePointer<posix_spawnattr_t>) -> Result
    ) -> Result {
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
        return body(&attributes)
    }

    /// Calls `body` with a null-terminated array of C strings.
    package static func withCStrings<Result>(
        _ texts: [String], _ body: ([UnsafeMutablePointer<CChar>?]) -> Result
    ) -> Result {
        let pointers = texts.map { strdup($0) }
        defer { for case let pointer? in pointers { free(pointer) } }
        return body(pointers + [nil])
    }
}
