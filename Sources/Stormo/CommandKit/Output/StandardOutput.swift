import Glibc
import Synchronization

/// What goes out by standard output. A reader that has gone away is no error: there is nobody left to print for. Every
/// other failure is kept, and ends the process with an error whatever the command makes of it.
package final class StandardOutput: Sendable {
    private let descriptor: Int32
    private let isTerminal: Bool
    /// The first failure. Held while bytes are written, so that those of two tasks do not mix.
    private let failure = Mutex<SystemError?>(nil)

    /// The output of this process; tests give another descriptor.
    package init(descriptor: Int32 = STDOUT_FILENO) {
        self.descriptor = descriptor
        isTerminal = isatty(descriptor) == 1
    }

    /// Writes all bytes, escaped by ``TerminalText`` on a terminal and unchanged elsewhere. Returns false when they have not
    /// arrived: a command that only prints can stop then.
    package func write(_ bytes: [UInt8]) -> Bool {
        let bytes = isTerminal ? TerminalText.escaped(bytes) : bytes
        return ServiceLog.append(bytes, to: descriptor) || writeUnescaped(bytes)
    }

    /// Erases the terminal and writes `bytes` from its top left corner, in one write so that the screen does not flicker.
    package func replaceScreen(with bytes: [UInt8]) -> Bool {
        writeUnescaped("\u{1B}[H\u{1B}[2J".utf8 + TerminalText.escaped(bytes))
    }

    func writeUnescaped(_ bytes: [UInt8]) -> Bool {
        failure.withLock { failure in
            do throws(SystemError) {
                try Descriptor.writeAll(bytes, to: descriptor)
                return true
            } catch {
                if failure == nil, error.number != EPIPE { failure = error }
                return false
            }
        }
    }

    /// Throws when something that was written has not arrived, or will not: some file systems report only at the end.
    package func finish() throws(FileError) {
        var failure = failure.withLock { $0 }
        if failure == nil {
            let copy = dup(descriptor)
            if copy >= 0, close(copy) != 0, errno != EINTR { failure = SystemError(number: errno) }
        }
        if let failure { throw FileError(path: "standard output", reason: "\(failure)") }
    }
}
