import CommandKit
import Glibc
import Wire

/// What a ``GuardedCommand`` tells its guard.
enum GuardOrder: Hashable, Sendable {
    /// The first order. The arguments are not among the guard's own, so that killing the command by name spares the guard.
    case start(arguments: [String], deadlineMs: UInt64)
    /// Moves the time of `SystemClock.monotonicMs` at which all processes get SIGKILL.
    case deadline(ms: UInt64)
    /// Sends a signal to the command's own process group.
    case signal(Int32)
    /// Sends SIGTERM to all processes, and SIGKILL after the grace.
    case stop(graceMs: UInt64)
}

/// How a guarded command has ended. None of its processes runs any more, except for daemons.
struct CommandEnd: Hashable, Sendable {
    enum Cause: UInt8 {
        /// The command exited, or died of a signal that was not meant to stop it for want of a lease or of time.
        case itself
        /// An order to stop, or the deadline, came while the command was running.
        case stopped
        /// The guard died, and so all processes were killed.
        case lostGuard
    }

    var exit: ChildExit
    var cause = Cause.itself
    /// How many processes outlived a command that ended by itself, and had to be stopped.
    var leftoverCount = 0

    /// What the user should know beyond the exit code.
    var remark: String? {
        if cause == .lostGuard { return "the command was killed, because the process that guards it has died" }
        guard leftoverCount > 0 else { return nil }
        return "stopped \(leftoverCount) process\(leftoverCount == 1 ? "" : "es") that the command left running"
    }
}

/// The guard's only message, sent just before it exits.
enum GuardReport: Hashable, Sendable {
    case ended(CommandEnd)
    case notStarted(errorNumber: Int32)
}

/// One end of the socket between a command's owner and its guard. Both are the same program, so the format has no version.
struct GuardChannel {
    let descriptor: Int32

    /// Neither end is inherited, unless a child is given it.
    static func pair() throws(FileError) -> (owner: GuardChannel, guardian: GuardChannel) {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw .system("socket to the command's guard")
        }
        return (GuardChannel(descriptor: ends[0]), GuardChannel(descriptor: ends[1]))
    }

    /// Whether the other side still has its end.
    var isOpen: Bool {
        var state = pollfd(fd: descriptor, events: 0, revents: 0)
        return poll(&state, 1, 0) == 0
    }

    func send(_ order: GuardOrder) {
        switch order {
        case .start(let arguments, let deadlineMs): send(Frame(kind: 0, number: deadlineMs, words: arguments))
        case .deadline(let ms): send(Frame(kind: 1, number: ms))
        case .signal(let number): send(Frame(kind: 2, number: UInt64(number)))
        case .stop(let graceMs): send(Frame(kind: 3, number: graceMs))
        }
    }

    /// Waits for an order. Nil once the owner has died.
    func receiveOrder() -> GuardOrder? {
        guard let frame = receive() else { return nil }
        return switch frame.kind {
        case 0: .start(arguments: frame.words, deadlineMs: frame.number)
        case 1: .deadline(ms: frame.number)
        case 2: .signal(Int32(frame.number))
        default: .stop(graceMs: frame.number)
        }
    }

    func send(_ report: GuardReport) {
        switch report {
        case .notStarted(let errorNumber): send(Frame(kind: .max, number: UInt64(errorNumber)))
        case .ended(let end):
            let status = UInt64(end.exit.waitStatus)
            send(Frame(kind: end.cause.rawValue, number: UInt64(end.leftoverCount) << 32 | status))
        }
    }

    /// Nil if the guard has died without a report.
    func receiveReport() -> GuardReport? {
        guard let frame = receive() else { return nil }
        guard let cause = CommandEnd.Cause(rawValue: frame.kind) else {
            return .notStarted(errorNumber: Int32(frame.number))
        }
        let exit = ChildExit(waitStatus: Int32(truncatingIfNeeded: frame.number))
        return .ended(CommandEnd(exit: exit, cause: cause, leftoverCount: Int(frame.number >> 32)))
    }

    /// Sent as the kind, the number, the length of the words in bytes, and each word with a final zero.
    private struct Frame {
        static let headerBytes = 13

        let kind: UInt8
        let number: UInt64
        var words: [String] = []
    }

    /// A failure means that the other side has died, which the sender learns in its own way.
    private func send(_ frame: Frame) {
        let words: [UInt8] = frame.words.flatMap { Array($0.utf8) + [UInt8(0)] }
        var writer = ByteWriter()
        writer.integer(frame.kind)
        writer.integer(frame.number)
        writer.blob(words)
        try? Descriptor.writeAll(writer.bytes, to: descriptor)
    }

    private func receive() -> Frame? {
        guard let header = receive(count: Frame.headerBytes) else { return nil }
        return try? header.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            let (kind, number) = (
                try reader.integer("kind", as: UInt8.self), try reader.integer("number", as: UInt64.self)
            )
            guard let words = receive(count: Int(try reader.integer("length", as: UInt32.self))) else { return nil }
            let parts = words.split(separator: 0, omittingEmptySubsequences: false).dropLast()
            return Frame(kind: kind, number: number, words: parts.map { String(decoding: $0, as: UTF8.self) })
        }
    }

    private func receive(count: Int) -> [UInt8]? {
        var bytes: [UInt8] = []
        while bytes.count < count {
            var part = [UInt8](repeating: 0, count: count - bytes.count)
            guard let read = try? Descriptor.readSome(descriptor, into: &part), read > 0 else { return nil }
            bytes += part[..<read]
        }
        return bytes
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

    fileprivate var waitStatus: Int32 {
        switch self {
        case .code(let code): code << 8
        case .signal(let signal): signal
        }
    }
}
