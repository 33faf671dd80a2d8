import Glibc
import Synchronization

/// Signals that ask the process to end, as values.
///
/// The handler writes the signal's number into a pipe, where it waits for its reader. So there is no moment at which a
/// signal is lost: before the handler is there it ends the process, and afterwards it is delivered, however late anybody
/// asks for it.
package enum EndingSignals {
    /// Where the handler writes; -1 before there is one.
    private static let writeEnd = Atomic<Int32>(-1)

    /// Ctrl-C, the request of whoever runs the process, and the end of its terminal.
    private static let all = [SIGINT, SIGTERM, SIGHUP]

    /// Those that this process was started with as ignored: `nohup` does that with the end of the terminal, and a script's
    /// shell with Ctrl-C for what it runs in the background.
    ///
    /// Looked up once, before any is changed: the system does not report afterwards.
    package static let ignored = all.filter { number in
        var action = sigaction()
        guard sigaction(number, nil, &action) == 0 else { return false }
        let handler = action.__sigaction_handler.sa_handler
        return unsafeBitCast(handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    }

    /// Takes over what ends a service. What was inherited as ignored stays ignored, except SIGHUP where the service `reloads`: then it is
    /// delivered under `nohup`, too (``asksToReload(_:hasTerminal:)``).
    package static func takeForService(reloads: Bool = false) throws(FileError) -> AsyncStream<Int32> {
        for number in ignored { signal(number, reloads && number == SIGHUP ? SIG_DFL : SIG_IGN) }
        return try take(all)
    }

    /// Whether a signal asks a service for its settings to be read again: SIGHUP does, unless it is the end of a terminal that the
    /// service should end with.
    package static func asksToReload(_ signal: Int32, hasTerminal: Bool) -> Bool {
        signal == SIGHUP && (!hasTerminal || ignored.contains(SIGHUP))
    }

    /// Takes signals over; the stream gives their numbers, and never ends. One caller takes them at a time.
    package static func take(_ numbers: [Int32]) throws(FileError) -> AsyncStream<Int32> {
        let (signals, source) = AsyncStream.makeStream(of: Int32.self)
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw .system("pipe") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        // A handler must not wait. Where the pipe is full, there is enough in it.
        _ = fcntl(ends[1], F_SETFL, O_NONBLOCK)
        writeEnd.store(ends[1], ordering: .sequentiallyConsistent)
        let readEnd = ends[0]
        let isWatched = DetachedThread.start {
            var buffer: [UInt8] = [0]
            while (try? Descriptor.readSome(readEnd, into: &buffer)) == 1 { source.yield(Int32(buffer[0])) }
        }
        guard isWatched else { throw FileError(path: "signals", reason: "no thread left to wait for them with") }
        for number in numbers {
            let previous = signal(number) { number in
                let before = errno
                var byte = UInt8(truncatingIfNeeded: number)
                _ = write(EndingSignals.writeEnd.load(ordering: .relaxed), &byte, 1)
                errno = before
            }
            // SIG_IGN is the number 1: whoever started the process with `nohup` wants it to stay.
            if unsafeBitCast(previous, to: Int.self) == 1 { signal(number, SIG_IGN) }
        }
        return signals
    }

    /// Lets an interrupt end the process from its start on. Shells start what they run in the background with interrupts
    /// ignored, so one that came before its handler would be lost. A service puts that back.
    package static func acceptInterrupts() {
        _ = ignored
        signal(SIGINT, SIG_DFL)
    }

    /// Gives signals their default effect back: they end the process at once.
    package static func release(_ numbers: [Int32]) { for number in numbers { signal(number, SIG_DFL) } }

    /// Ends the process with a code after some seconds, whatever it still waits for.
    package static func exit(_ code: Int32, afterSeconds seconds: UInt32) {
        DetachedThread.start { exitAfterSleeping(code, seconds: seconds) }
    }

    /// Blocks this thread for all of the seconds, even if it handles signals meanwhile, and then ends the process.
    package static func exitAfterSleeping(_ code: Int32, seconds: UInt32) -> Never {
        var wanted = timespec(tv_sec: Int(seconds), tv_nsec: 0)
        var left = timespec()
        while nanosleep(&wanted, &left) != 0, errno == EINTR { wanted = left }
        _exit(code)
    }
}
