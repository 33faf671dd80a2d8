import Glibc
import Testing

@testable import CommandKit
@testable import Stormo

/// Each test has a terminal of its own, of which it sees what is written to it.
@Suite final class LiveLineTests {
    private let screen: Int32
    private let terminal: Int32

    init() throws {
        // One that knows no control sequences is another matter.
        setenv("TERM", "xterm", 1)
        var ends: (screen: Int32, terminal: Int32) = (-1, -1)
        try #require(openpty(&ends.screen, &ends.terminal, nil, nil, nil) == 0)
        (screen, terminal) = ends
        _ = fcntl(screen, F_SETFL, O_NONBLOCK)
    }

    deinit {
        close(terminal)
        close(screen)
    }

    private func resize(_ columns: UInt16) {
        var size = winsize(ws_row: 24, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0)
        #expect(ioctl(screen, UInt(TIOCSWINSZ), &size) == 0)
    }

    /// What has been written since the last look, as far as it is as long as `expected`: a terminal passes it on in pieces.
    private func written(_ descriptor: Int32, like expected: String) -> String {
        var bytes: [UInt8] = []
        while bytes.count < expected.utf8.count {
            var ready = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            guard poll(&ready, 1, 10_000) > 0 else { break }
            var piece = [UInt8](repeating: 0, count: 4_096)
            let count = read(descriptor, &piece, piece.count)
            bytes += piece.prefix(max(0, count))
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private func expectWritten(
        _ expected: String, to descriptor: Int32, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        #expect(written(descriptor, like: expected) == expected, sourceLocation: sourceLocation)
    }

    private let erasure = "\r\u{1B}[2K"
    private let text = "nodes 3/3 · gateways 1/1 · agents 6/6 · ring 1 · 00:00:05 · cpu 45 % · 300 MiB and more"

    @Test func `a line is as wide as the terminal allows, also after a resize`() {
        var line = LiveLine(on: terminal)
        resize(80)
        line.show(text)
        expectWritten(erasure + "nodes 3/3 · gateways 1/1 · agents 6/6 · ring 1 · 00:00:05 · cpu 45 %", to: screen)
        resize(40)
        line.show(text)
        expectWritten(erasure + "nodes 3/3 · gateways 1/1 · agents 6/6", to: screen)
        resize(200)
        line.show(text)
        expectWritten(erasure + text, to: screen)
        // Not reported: as wide as terminals usually are.
        resize(0)
        line.show(text)
        expectWritten(erasure + "nodes 3/3 · gateways 1/1 · agents 6/6 · ring 1 · 00:00:05 · cpu 45 %", to: screen)
    }

    @Test func `what stays is printed above the line`() {
        var line = LiveLine(on: terminal)
        resize(80)
        line.show("working")
        line.print("done with one")
        expectWritten("\(erasure)working\(erasure)done with one\r\nworking", to: screen)
        line.clear()
        line.print("the end")
        expectWritten("\(erasure)the end\r\n", to: screen)
    }

    @Test func `without a terminal there is a line for each change, none for the rest`() throws {
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        defer { for end in ends { close(end) } }
        var line = LiveLine(on: ends[1], pause: .zero)
        for second in 0..<5 { line.show("nodes 2/3 · 00:0\(second)", change: second < 3 ? "nodes 2/3" : "nodes 3/3") }
        line.show("nodes 3/3 · stopping", change: nil)
        line.clear()
        expectWritten("nodes 2/3\nnodes 3/3\n", to: ends[0])
        var slow = LiveLine(on: ends[1], pause: .seconds(3_600))
        for percent in 0..<5 { slow.show("\(percent) %") }
        line.print("end")
        expectWritten("0 %\nend\n", to: ends[0])
    }

    @Test(arguments: [
        ("short", 80, "short"), ("one part that is too long", 12, "one part t…"), ("漢字漢字漢字", 8, "漢字漢…"),
        ("a · b", 1, "a"), ("", 80, ""),
    ])
    func `a text that does not fit is cut`(text: String, columns: Int, fitted: String) {
        #expect(LiveLine.fitted(text, columns: columns) == fitted)
    }
}
