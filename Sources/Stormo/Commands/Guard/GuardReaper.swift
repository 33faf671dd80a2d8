import CLinux
import CommandKit
import Glibc
import Synchronization

/// Collects every child of this process: guards, the daemons that they leave, and as process 1 all other orphans.
///
/// No other part of a process that runs guarded commands may wait for a child.
enum GuardReaper {
    /// The pause between two rounds of SIGKILL, in µs.
    private static let killPauseUs: UInt32 = 20_000
    /// How long the collector waits for a first child that is about to start, in µs.
    private static let startPauseUs: UInt32 = 1_000

    private struct State {
        var guards: [pid_t: @Sendable () -> Void] = [:]
        /// Descendants that belong to no command, such as the `tee` of a shell's `> >(tee log)`. Nil before the first start.
        var inherited: Set<pid_t>?
        var isCollecting = false
        /// Whether a guard may exist whose id is not known yet.
        var isStarting = false

        /// During a start, any new child in this session counts as the guard. A daemon has a session of its own.
        func isGuard(_ child: pid_t) -> Bool {
            guards[child] != nil || (isStarting && getsid(child) == getsid(0) && inherited?.contains(child) != true)
        }
    }

    private static let state = Mutex(State())
    /// Held throughout a start, and taken before `state`. The collector must never wait for it: a start returns only after the
    /// child's `exec`, so it depends on the collector if the child is suspended before that.
    private static let starting = Mutex(())

    /// Starts a guard with `spawn`, which never runs beside another, and calls `onExit` on any thread after the guard's end.
    static func start(_ spawn: () throws -> pid_t, onExit: @escaping @Sendable () -> Void) throws {
        let isRegistered = try starting.withLock { _ in
            try beginStart()
            defer { state.withLock { $0.isStarting = false } }
            let child = try spawn()
            return state.withLock { state in
                // The collector may have collected a guard that died at once.
                guard hasChild(P_PID, child) else { return false }
                state.guards[child] = onExit
                return true
            }
        }
        if !isRegistered { onExit() }
    }

    private static func beginStart() throws {
        try state.withLock { state in
            if state.inherited == nil {
                // An ignored SIGCHLD would discard the ends of children.
                signal(SIGCHLD, SIG_DFL)
                _ = stormo_adopt_orphans()
                state.inherited = Set(hasChild() ? Descendants.find()?.ids ?? [] : [])
            }
            if !state.isCollecting {
                guard DetachedThread.start(collect) else {
                    throw FileError(path: "the command's guard", reason: "no thread left to wait for it with")
                }
                state.isCollecting = true
            }
            state.isStarting = true
        }
    }

    /// Kills the processes that dead guards have left to this one, and returns when they are gone.
    static func killUnguarded() {
        // The lock keeps a guard that is just starting from being taken for one of them.
        while starting.withLock({ _ in
            let spared = state.withLock { ($0.inherited ?? []).union($0.guards.keys) }
            let found = Descendants.find(sparing: spared)
            for target in found?.killArguments() ?? [] { kill(target, SIGKILL) }
            return found?.ids.isEmpty == false
        }) { usleep(killPauseUs) }
    }

    /// A child counts until it is collected.
    private static func hasChild(_ kind: idtype_t = P_ALL, _ id: pid_t = 0) -> Bool {
        var info = siginfo_t()
        return waitid(kind, id_t(id), &info, WEXITED | WNOHANG | WNOWAIT) == 0
    }

    /// Returns when no child is left, and none is starting.
    @Sendable private static func collect() {
        while state.withLock({ state in
            state.isCollecting = state.isStarting || hasChild()
            return state.isCollecting
        }) {
            var status: Int32 = 0
            let child = waitpid(-1, &status, WUNTRACED)
            guard child > 0 else {
                if errno == ECHILD { usleep(startPauseUs) }
                continue
            }
            if ChildExit.stopSignal(waitStatus: status) == nil {
                state.withLock { $0.guards.removeValue(forKey: child) }?()
            } else if state.withLock({ $0.isGuard(child) }) {
                // A suspended guard would miss its deadline.
                kill(child, SIGCONT)
            }
        }
    }
}
