import ArgumentParser
import CommandKit
import Glibc

/// Asks a person at a terminal for a password, which is not shown.
enum PasswordPrompt {
    private static let interrupt: UInt8 = 3

    /// Whether somebody is there to be asked.
    static var isPossible: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 }

    /// One line that is typed. The terminal shows what is typed again afterwards, also when a signal ends the command.
    static func ask(_ question: String) throws -> String {
        var before = termios()
        guard tcgetattr(STDIN_FILENO, &before) == 0 else {
            throw ValidationError("the terminal cannot hide a password")
        }
        var hidden = before
        hidden.c_lflag &= ~tcflag_t(ECHO)
        // Ctrl-C ends the line in place of the process, so that the echo is always restored.
        hidden.c_lflag &= ~tcflag_t(ISIG)
        withUnsafeMutableBytes(of: &hidden.c_cc) { $0[Int(VEOL2)] = interrupt }
        tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden)
        defer { tcsetattr(STDIN_FILENO, TCSANOW, &before) }
        write(question)
        let line = readLine(strippingNewline: true)
        write("\n")
        guard let line, line.utf8.last != interrupt else { throw ValidationError("no password was given") }
        return line
    }

    private static func write(_ text: String) { Console.errorBytes(Array(text.utf8)) }
}
