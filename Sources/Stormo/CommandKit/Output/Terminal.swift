import Glibc

/// What is known about the terminal behind a descriptor.
package enum Terminal {
    /// The width of a terminal that does not report it, as serial lines do not.
    package static let columnsUsual = 80

    /// How wide the terminal is now, in columns. Nil where a line cannot be written over: there is no terminal, it knows no
    /// control sequences, or another process has it, since this one runs in the background.
    package static func columns(of descriptor: Int32) -> Int? {
        size(of: descriptor).map { $0.ws_col > 0 ? Int($0.ws_col) : columnsUsual }
    }

    /// How many lines it has; nil where there is none, or it does not report it.
    package static func rows(of descriptor: Int32) -> Int? {
        size(of: descriptor).flatMap { $0.ws_row > 0 ? Int($0.ws_row) : nil }
    }

    private static func size(of descriptor: Int32) -> winsize? {
        guard isatty(descriptor) == 1, getenv("TERM").map({ String(cString: $0) }) != "dumb" else { return nil }
        // Fails where it is not the terminal that controls this process: then nobody else has it either.
        let foreground = tcgetpgrp(descriptor)
        guard foreground < 0 || foreground == getpgrp() else { return nil }
        var size = winsize()
        return ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0 ? size : winsize()
    }
}
