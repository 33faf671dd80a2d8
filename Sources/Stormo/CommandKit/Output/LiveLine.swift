import Glibc
import Wire
import WireTransport

/// A line that shows progress in place.
///
/// On a terminal it is written over, and never wider than the terminal, since what wraps cannot be written over. Elsewhere
/// a line is printed whenever something has changed.
package struct LiveLine: Sendable {
    /// Stands between the parts of a text; the most important part is the first.
    package static let separator = " · "

    private let descriptor: Int32
    private let pause: Duration
    private let isStamped: Bool
    // On the terminal now.
    private var shown: String?
    private var lastPrinted: String?
    private var nextPrintAt: ContinuousClock.Instant

    /// A line on standard error, for the progress of a command, or on another descriptor.
    /// - Parameters:
    ///   - pause: the shortest time between two changes that are printed where there is no terminal.
    ///   - isStamped: whether printed lines begin with the time.
    ///   - isPatient: whether the first line is printed after a pause too, so that what is soon done prints none.
    package init(
        on descriptor: Int32 = STDERR_FILENO, pause: Duration = .seconds(10), isStamped: Bool = false,
        isPatient: Bool = false
    ) {
        self.descriptor = descriptor
        self.pause = pause
        self.isStamped = isStamped
        nextPrintAt = isPatient ? .now + pause : .now
    }

    /// Shows a text in place of the last one; where there is no terminal, prints `change` when it is not what was printed
    /// last, and nothing when it is nil.
    package mutating func show(_ text: String, change: String?) {
        if let columns = Terminal.columns(of: descriptor) {
            let text = TerminalText.line(text)
            shown = text
            write(Self.erasure + Self.fitted(text, columns: columns))
        } else if let change, change != lastPrinted, ContinuousClock.now >= nextPrintAt {
            lastPrinted = change
            nextPrintAt = .now + pause
            print(change)
        }
    }

    /// The same for a text of which each change matters.
    package mutating func show(_ text: String) { show(text, change: text) }

    /// Prints a line that stays, above the live one.
    package func print(_ text: String) {
        let text =
            isatty(descriptor) == 1 ? String(decoding: TerminalText.escaped(Array(text.utf8)), as: UTF8.self) : text
        let line = (isStamped ? "\(Timestamp.rfc3339(milliseconds: SystemClock.wallMs)) " : "") + text + "\n"
        guard let shown, let columns = Terminal.columns(of: descriptor) else { return write(line) }
        write(Self.erasure + line + Self.fitted(shown, columns: columns))
    }

    /// Takes the line away, so that others can write.
    package mutating func clear() {
        guard shown != nil else { return }
        shown = nil
        if Terminal.columns(of: descriptor) != nil { write(Self.erasure) }
    }

    /// As much of a text as fits into a terminal: the last parts are left out first; a single part is cut.
    static func fitted(_ text: String, columns: Int) -> String {
        // The last column stays free, since terminals differ in where the cursor goes from there.
        let room = max(1, columns - 1)
        var parts = text.split(separator: separator)
        while parts.count > 1, width(parts.joined(separator: separator)) > room { parts.removeLast() }
        let line = parts.joined(separator: separator)
        guard width(line) > room else { return line }
        var cut = ""
        var used = 1
        for character in line {
            used += width(String(character))
            guard used <= room else { break }
            cut.append(character)
        }
        return cut + "…"
    }

    /// How many columns a text takes at most: letters of East Asia and pictures take two.
    private static func width(_ text: String) -> Int {
        text.unicodeScalars.reduce(0) { $0 + ($1.value < 0x1100 ? 1 : 2) }
    }

    /// Back to the line's start, and erase it.
    private static let erasure = "\r\u{1B}[2K"

    private func write(_ text: String) { Console.write(Array(text.utf8), to: descriptor) }
}
