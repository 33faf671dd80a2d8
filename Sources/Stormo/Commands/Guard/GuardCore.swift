import CommandKit
import Glibc

/// Decides when the processes of a guarded command get which signal. All times are milliseconds of a monotonic clock.
struct GuardCore {
    /// How long the processes that outlive the command may take to end by themselves, as a `tee` of its output does.
    static let lingerMs: UInt64 = 500
    /// The time between SIGTERM and SIGKILL, unless an order or the deadline shortens it.
    static let graceMs: UInt64 = 5_000
    /// The pause between two rounds of SIGKILL at first, and after the first warning.
    private static let killPauseMs = (first: UInt64(20), later: UInt64(1_000))

    enum Input {
        case order(GuardOrder)
        case ownerDied
        case commandEnded(ChildExit)
        /// Follows all other inputs that were waiting, so that a late guard acts on the latest deadline.
        case tick
    }

    enum Output: Hashable {
        case signalGroup(Int32)
        /// SIGTERM for all processes. Many programs take a second one as an order to skip their cleanup, so the command's own group
        /// is spared if it has just had one.
        case terminateAll(sparesGroup: Bool)
        case killAll
        /// Some process has survived SIGKILL for a whole grace.
        case warnOfSurvivors
    }

    /// Nil while the command itself runs.
    private(set) var end: CommandEnd?
    private var deadlineMs: UInt64
    private var terminateAtMs = UInt64.max
    private var graceEndMs = UInt64.max
    private var groupTerminatedMs: UInt64?
    private var hasTerminated = false
    private var killing: (sinceMs: UInt64, nextMs: UInt64, hasWarned: Bool)?

    init(deadlineMs: UInt64) { self.deadlineMs = deadlineMs }

    /// When the next tick is due.
    var nextTickMs: UInt64 { killing?.nextMs ?? min(deadlineMs, graceEndMs, hasTerminated ? .max : terminateAtMs) }

    mutating func handle(_ input: Input, nowMs: UInt64) -> [Output] {
        switch input {
        case .order(.start): break
        case .order(.deadline(let ms)): deadlineMs = ms
        case .order(.signal(let number)):
            if number == SIGTERM { groupTerminatedMs = nowMs }
            return [.signalGroup(number)]
        case .order(.stop(let graceMs)): stop(atMs: nowMs, graceMs: graceMs)
        case .ownerDied: stop(atMs: nowMs, graceMs: Self.graceMs)
        case .commandEnded(let exit):
            end = CommandEnd(exit: exit, cause: hasTerminated || killing != nil ? .stopped : .itself)
            stop(atMs: nowMs + Self.lingerMs, graceMs: Self.graceMs)
        case .tick: return nowMs < nextTickMs ? [] : signalAll(nowMs: nowMs)
        }
        return []
    }

    /// Counts the processes that the shell has found for `terminateAll` or `killAll`.
    mutating func recordSignalled(count: Int) {
        if end?.cause == .itself, end?.leftoverCount == 0 { end?.leftoverCount = count }
    }

    private mutating func stop(atMs: UInt64, graceMs: UInt64) {
        terminateAtMs = min(terminateAtMs, atMs)
        graceEndMs = min(graceEndMs, atMs + graceMs)
    }

    private mutating func signalAll(nowMs: UInt64) -> [Output] {
        guard killing != nil || nowMs >= min(deadlineMs, graceEndMs) else {
            hasTerminated = true
            return [.terminateAll(sparesGroup: groupTerminatedMs.map { nowMs < $0 + Self.graceMs } ?? false)]
        }
        let sinceMs = killing?.sinceMs ?? nowMs
        let isOverdue = nowMs >= sinceMs + Self.graceMs
        let warns = isOverdue && killing?.hasWarned == false
        killing = (sinceMs, nowMs + (isOverdue ? Self.killPauseMs.later : Self.killPauseMs.first), isOverdue)
        return warns ? [.killAll, .warnOfSurvivors] : [.killAll]
    }
}
