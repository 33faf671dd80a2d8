import CLinux
import CommandKit
import Synchronization

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

/// Collects every child of this process: guards, the daemons that they leave, and as process 1 all other orphans.
///
/// No other part of a process that runs guarded commands may wait for a child.
enum GuardReaper {
    /// The pause between two rounds of SIGKILL, in µs.
    private static let killPauseUs: UInt32 = 20_000

    private struct State {
        var guards: [pid_t: @Sendable () -> Void] = [:]
        /// Descendants that belong to no command, such as the `tee` of a shell's `> >(tee log)`. Nil before the first start.
        var inherited: Set<pid_t>?
        var isCollecting = false
    }

    private static let state = Mutex(State())

    /// Starts a guard with `spawn`, which never runs beside another, and calls `onExit` on another thread after the guard's end.
    static func start(_ spawn: () throws -> pid_t, onExit: @escaping @Sendable () -> Void) throws {
        try state.withLock { state in
            if state.inherited == nil {
                // An ignored SIGCHLD would discard the ends of children.
                signal(SIGCHLD, SIG_DFL)
                _ = stormo_adopt_orphans()
                state.inherited = Set(hasChildren ? Descendants.find()?.ids ?? [] : [])
            }
            if !state.isCollecting {
                guard DetachedThread.start(collect) else {
                    throw FileError(path: "the command's guard", reason: "no thread left to wait for it with")
                }
                state.isCollecting = true
            }
            state.guards[try spawn()] = onExit
        }
    }

    /// Kills the processes that dead guards have left to this one, and returns when they are gone.
    static func killUnguarded() {
        // The lock keeps a guard that is just starting from being taken for one of them.
        while state.withLock({ state in
            let found = Descendants.find(sparing: (state.inherited ?? []).union(state.guards.keys))
            for target in found?.killArguments() ?? [] { kill(target, SIGKILL) }
            return found?.ids.isEmpty == false
        }) { usleep(killPauseUs) }
    }

    private static var hasChildren: Bool {
        var info = siginfo_t()
        return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0
    }

    /// Returns when no child is left.
    @Sendable private static func collect() {
        while state.withLock({ state in
            state.isCollecting = hasChildren
            return state.isCollecting
        }) {
            var status: Int32 = 0
            let child = waitpid(-1, &status, WUNTRACED)
            guard child > 0 else { continue }
            if ChildExit.stopSignal(waitStatus: status) == nil {
                state.withLock { $0.guards.removeValue(forKey: child) }?()
            } else if state.withLock({ $0.guards[child] != nil }) {
                // A suspended guard would miss its deadline.
                kill(child, SIGCONT)
            }
        }
    }
}
