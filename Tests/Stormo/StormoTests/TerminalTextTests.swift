import Glibc
import JSON
import Testing

@testable import CommandKit
@testable import Stormo

@Suite struct TerminalTextTests {
    /// Sets the window title, erases the screen by a C1 control, reverses the text and returns to the line's start.
    private static let controls = "\u{1B}]0;title\u{07}\u{9B}2J\u{202E}\u{7F}\r"
    private static let shown = #"\x1B]0;title\x07\u009B2J\u202E\u007F\r"#

    /// What arrives at the other end of a raw terminal, or of a pipe, when `write` uses its descriptor.
    private func received(isTerminal: Bool, _ write: (Int32) -> Void) throws -> String {
        var ends: [Int32] = [-1, -1]
        if isTerminal {
            var (screen, terminal): (Int32, Int32) = (-1, -1)
            var mode = termios()
            cfmakeraw(&mode)
            try #require(openpty(&screen, &terminal, nil, &mode, nil) == 0)
            ends = [screen, terminal]
        } else {
            try #require(pipe(&ends) == 0)
        }
        defer { for end in ends { close(end) } }
        write(ends[1])
        try Descriptor.writeAll([0], to: ends[1])
        var bytes: [UInt8] = []
        while bytes.last != 0 { bytes += try StandardInput(descriptor: ends[0]).next() }
        return String(decoding: bytes.dropLast(), as: UTF8.self)
    }

    @Test(arguments: [true, false])
    func `a terminal receives escapes and a pipe the exact bytes`(isTerminal: Bool) throws {
        let text = try received(isTerminal: isTerminal) {
            #expect(StandardOutput(descriptor: $0).write(Array("Köln 漢\t\(Self.controls)\n".utf8)))
        }
        #expect(text == "Köln 漢\t\(isTerminal ? Self.shown : Self.controls)\n")
    }

    @Test func `a redrawn screen keeps only its own control sequences`() throws {
        let text = try received(isTerminal: true) {
            #expect(StandardOutput(descriptor: $0).replaceScreen(with: Array(Self.controls.utf8)))
        }
        #expect(text == "\u{1B}[H\u{1B}[2J" + Self.shown)
    }

    @Test func `a progress line escapes its text`() throws {
        setenv("TERM", "xterm", 1)
        let text = try received(isTerminal: true) {
            var line = LiveLine(on: $0)
            line.print(Self.controls)
            line.show("a\u{1B}[2J\n")
        }
        #expect(text == Self.shown + "\n\r\u{1B}[2K" + #"a\x1B[2J\n"#)
    }

    @Test func `bytes that are not UTF-8 are escaped`() {
        #expect(TerminalText.escaped([0x61, 0x9B, 0xC2]) == Array(#"a\x9B\xC2"#.utf8))
    }

    @Test func `text inside a line has no line break and no bidirectional control`() {
        #expect(TerminalText.line("a\nb\t\u{2066}\u{61C}") == #"a\nb\t\u2066\u061C"#)
    }

    @Test func `escaped JSON keeps its meaning`() throws {
        let json = JSONText.line(["value": "\\" + Self.controls])
        let escaped = TerminalText.escaped(json)
        #expect(escaped.dropLast().allSatisfy { (0x20..<0x7F).contains($0) })
        #expect(try JSONValue(parsing: escaped) == JSONValue(parsing: json))
    }
}
