import CLinux
import CommandKit
import Glibc
import WireTransport

/// The parent of a ``GuardedCommand``: this program, started under another name and with every signal blocked.
///
/// It adopts the command's orphans, so every descendant stays within its reach. It exits only when none but daemons is left.
package struct CommandGuard {
    /// The guard's first argument. It does not contain "stormo", so that killing the program by name spares the guard.
    static let name = "command-guard"
    /// How often the guard checks whether the command's leftovers have become daemons, in ms. No signal reports that.
    private static let pauseMs: UInt64 = 20

    private let channel: GuardChannel
    private let signals: Int32
    private let command: pid_t
    /// Nil once the owner has died.
    private var owner: pid_t?
    /// The command's process group; nil once it is empty, when its number may be given to another.
    private var group: pid_t?
    private var core: GuardCore
    private var terminal: TerminalLoan
    private var lastFound: Descendants?
    /// Whether a signal of this guard may have orphaned a session. Until then, a session that loses its parent is a daemon.
    private var hasSignalled = false

    /// In a guard process, does the guard's work and exits. Any other process must call it before it opens anything.
    package static func runIfAsked() {
        // The channel's descriptor, and those that the command inherits.
        let kept = CommandLine.arguments.dropFirst().compactMap { Int32($0) }
        guard CommandLine.arguments.first == name, let descriptor = kept.first else {
            _ = GivenDescriptors.all
            return
        }
        GivenDescriptors.keep(only: kept)
        let channel = GuardChannel(descriptor: descriptor)
        guard case .start(let arguments, let deadlineMs)? = channel.receiveOrder() else { _exit(0) }
        // If the owner is still there after this call, it was the parent.
        let owner = getppid()
        guard channel.isOpen, SystemClock.monotonicMs < deadlineMs else {
            channel.send(.ended(CommandEnd(exit: .signal(SIGKILL), cause: .stopped)))
            _exit(0)
        }
        do {
            var running = try CommandGuard(starting: arguments, deadlineMs: deadlineMs, owner: owner, channel)
            channel.send(.ended(running.supervise()))
        } catch { channel.send(.notStarted(errorNumber: error.errorNumber)) }
        _exit(0)
    }

    private init(starting arguments: [String], deadlineMs: UInt64, owner: pid_t, _ channel: GuardChannel)
        throws(ChildProcess.StartFailure)
    {
        let lender = getpgid(owner)
        signals = stormo_open_signals()
        guard signals >= 0, stormo_adopt_orphans() == 0, fcntl(channel.descriptor, F_SETFD, FD_CLOEXEC) == 0 else {
            throw ChildProcess.StartFailure(program: arguments[0], errorNumber: errno)
        }
        command = try ChildProcess.start(
            arguments[0], searchesPath: true, arguments: arguments, environment: ChildProcess.environment, input: nil,
            output: .inherited, inheriting: EndingSignals.ignored)
        (self.channel, self.owner, group) = (channel, owner, command)
        core = GuardCore(deadlineMs: deadlineMs)
        terminal = TerminalLoan(to: command, from: lender)
    }

    private mutating func supervise() -> CommandEnd {
        while true {
            let hasOrder = waitForInput()
            forwardSignals()
            let hasChildren = collectChildren()
            if let end = core.end, !hasChildren || !hasLeftovers() {
                terminal.end(isLenderAlive: owner != nil)
                return end
            }
            guard hasOrder else {
                feed(.tick)
                continue
            }
            let order = channel.receiveOrder()
            if order == nil { owner = nil }
            feed(order.map { .order($0) } ?? .ownerDied)
        }
    }

    /// Returns whether an order, or the end of the orders, can be read.
    private func waitForInput() -> Bool {
        var inputs = [owner == nil ? -1 : channel.descriptor, signals].map {
            pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
        }
        let dueInMs = core.nextTickMs - min(core.nextTickMs, SystemClock.monotonicMs)
        // The kernel may oversleep by a thousandth of the timeout, so long waits are split.
        poll(&inputs, 2, Int32(min(dueInMs, core.end == nil ? 10_000 : Self.pauseMs)))
        return inputs[0].revents != 0
    }

    /// A script that signals its parent means the owner. Other senders, such as a service manager, signal the owner themselves.
    private func forwardSignals() {
        var sender: pid_t = 0
        while case let number = stormo_next_signal(&sender), number != 0 {
            guard sender > 0, let owner, getppid() == owner else { continue }
            // A sender that has ended is unknown, and most likely the script's `kill`.
            if getsid(sender) < 0 || Descendants.find()?.ids.contains(sender) == true { kill(owner, number) }
        }
    }

    /// Returns whether a child is left.
    private mutating func collectChildren() -> Bool {
        defer { if core.end != nil, let id = group, kill(-id, 0) != 0, errno == ESRCH { group = nil } }
        while true {
            var status: Int32 = 0
            let child = waitpid(-1, &status, WNOHANG | WUNTRACED)
            guard child > 0 else { return child == 0 }
            guard child == command, core.end == nil else { continue }
            if let signal = ChildExit.stopSignal(waitStatus: status) {
                terminal.resume(after: signal)
            } else {
                feed(.commandEnded(ChildExit(waitStatus: status)))
            }
        }
    }

    /// Without a usable `/proc`, only the command's own group is known.
    private mutating func hasLeftovers() -> Bool {
        if lastFound?.isAnyLeft == true { return true }
        search()
        return lastFound.map { !$0.ids.isEmpty } ?? (group != nil)
    }

    private mutating func feed(_ input: GuardCore.Input) {
        for output in core.handle(input, nowMs: SystemClock.monotonicMs) {
            switch output {
            case .signalGroup(let number):
                if [SIGHUP, SIGINT, SIGQUIT, SIGTERM].contains(number) { searchBeforeSignal() }
                if let group { kill(-group, number) }
            case .terminateAll(let sparesGroup):
                signalAll([SIGTERM, SIGCONT], ownGroup: sparesGroup ? [SIGCONT] : [SIGTERM, SIGCONT])
            case .killAll: signalAll([SIGKILL], ownGroup: [SIGKILL])
            case .warnOfSurvivors:
                let ids = (lastFound?.ids ?? []).prefix(10).map(String.init).joined(separator: ", ")
                Console.error("stormo: waiting for processes of the command that cannot be killed: \(ids)")
            }
        }
    }

    private mutating func search() { lastFound = Descendants.find(after: hasSignalled ? lastFound : nil) }

    private mutating func searchBeforeSignal() {
        search()
        hasSignalled = true
    }

    /// A signal may orphan a session, so a search precedes it. Another finds the processes that began meanwhile.
    private mutating func signalAll(_ numbers: [Int32], ownGroup: [Int32]) {
        searchBeforeSignal()
        if let group { for number in ownGroup { kill(-group, number) } }
        search()
        for target in lastFound?.killArguments(outside: group) ?? [] {
            for number in numbers { kill(target, number) }
        }
        core.recordSignalled(count: lastFound?.ids.count ?? 0)
    }
}
