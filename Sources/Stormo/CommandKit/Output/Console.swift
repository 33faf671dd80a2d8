import Glibc

/// Text for people and programs: results go to standard output, all else to standard error. A terminal receives
/// both through ``TerminalText``; a pipe or a file receives the exact bytes.
package enum Console {
    /// Standard output.
    package static let output = StandardOutput()

    /// Writes a line to standard output; false as in ``bytes(_:)``.
    @discardableResult
    package static func line(_ text: String) -> Bool { bytes(Array((text + "\n").utf8)) }

    /// Writes bytes to standard output; false when they have not arrived. Then a command that only prints
    /// ends, and one that changes something goes on: `StormoCommand.main` reports the failure in any case.
    @discardableResult
    package static func bytes(_ bytes: [UInt8]) -> Bool { output.write(bytes) }

    /// Writes a line to standard error.
    package static func error(_ text: String) {
        errorBytes(Array((JournalStream.prefix(priority: 3) + text + "\n").utf8))
    }

    /// Writes a line to standard error about something that does not stop the command.
    package static func warning(_ text: String) {
        errorBytes(Array((JournalStream.prefix(priority: 4) + "warning: " + text + "\n").utf8))
    }

    /// Writes bytes to standard error. A failure is ignored, because there is no other place to report it.
    package static func errorBytes(_ bytes: [UInt8]) {
        write(errorIsTerminal ? TerminalText.escaped(bytes) : bytes, to: STDERR_FILENO)
    }

    /// Writes bytes as they are, or queues them in a service, and ignores a failure.
    static func write(_ bytes: [UInt8], to descriptor: Int32) {
        if !ServiceLog.append(bytes, to: descriptor) { try? Descriptor.writeAll(bytes, to: descriptor) }
    }

    /// Whether the process belongs to a terminal, whose end it notices.
    package static var hasTerminal: Bool {
        let descriptor = open("/dev/tty", O_RDWR | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        close(descriptor)
        return true
    }

    /// Whether a person sits in front of standard error.
    static let errorIsTerminal = isatty(STDERR_FILENO) == 1

    /// Whether a person can answer questions: no stream is redirected, and the process is in the terminal's foreground.
    package static var isInteractive: Bool {
        errorIsTerminal && isatty(STDOUT_FILENO) == 1 && tcgetpgrp(STDIN_FILENO) == getpgrp()
    }

    /// Whether a person sits in front of standard input.
    package static var inputIsTerminal: Bool { isatty(STDIN_FILENO) == 1 }
}
