import Glibc
import Logging
import Synchronization
import Wire
import WireTransport

/// Marks a command that serves others until it is stopped. All that it prints is a log, which it never waits for.
package protocol ServiceCommand {}

/// The standard output and standard error of a ``ServiceCommand``. Other commands write directly, and lose nothing.
package enum ServiceLog {
    /// The bytes that may wait for each of the two streams: about 10,000 lines.
    static let backlogBytesMax = 1 << 20
    /// How long the end of the process waits for its last lines.
    static let flushMsMax: UInt64 = 2_000

    private static let output = AtomicLazyReference<LogWriter>()
    private static let errors = AtomicLazyReference<LogWriter>()
    private static let crashSignals = [SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV]
    /// What these signals did before, such as printing a backtrace. It is complete before a handler can run.
    nonisolated(unsafe) private static var crashActions: [(signal: Int32, action: sigaction)] = []

    /// Detaches both streams from their readers. Call it once, before anything is logged.
    package static func begin() {
        start(output) { Console.output.writeUnescaped($0) }
        start(errors) { (try? Descriptor.writeAll($0, to: STDERR_FILENO)) != nil }
        // A logger that was made without a handler would write to standard error itself.
        LoggingSystem.bootstrap { CompactLogHandler(label: $0, threshold: LogThreshold(.info)) }
        flushAtCrashes()
    }

    /// Queues bytes for one of the two streams. Returns false if the caller has to write them, as in any other command.
    static func append(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
        let writer = descriptor == STDERR_FILENO ? errors.load() : descriptor == STDOUT_FILENO ? output.load() : nil
        writer?.append(bytes)
        return writer != nil
    }

    /// Waits up to ``flushMsMax`` for the queued lines. Returns false if some are left.
    @discardableResult
    package static func flush() -> Bool {
        let untilMs = SystemClock.monotonicMs + flushMsMax
        let isOutputWritten = output.load()?.flush(untilMs: untilMs) ?? true
        return (errors.load()?.flush(untilMs: untilMs) ?? true) && isOutputWritten
    }

    private static func start(
        _ stream: borrowing AtomicLazyReference<LogWriter>, write: @escaping @Sendable ([UInt8]) -> Bool
    ) {
        guard let writer = LogWriter(bytesMax: backlogBytesMax, write: write, notice: { notice(dropped: $0) }) else {
            return
        }
        _ = stream.storeIfNil(writer)
    }

    private static func notice(dropped: Int) -> [UInt8] {
        let line = CompactLogHandler.line(
            timeMs: JournalStream.isConnected ? nil : SystemClock.wallMs, level: .warning, label: "log",
            message: "dropped lines that the log did not take", pairs: [("lines", "\(dropped)")])
        return Array((JournalStream.prefix(priority: 4) + line).utf8)
    }

    /// Lets the writers finish when another thread crashes. The signal then has its usual effect.
    private static func flushAtCrashes() {
        crashActions = crashSignals.map { number in
            var action = sigaction()
            sigaction(number, nil, &action)
            return (number, action)
        }
        for number in crashSignals {
            signal(number) { number in
                ServiceLog.flush()
                for var previous in ServiceLog.crashActions where previous.signal == number {
                    sigaction(number, &previous.action, nil)
                }
                raise(number)
            }
        }
    }
}
