import Glibc
import Synchronization
import Testing

@testable import CommandKit
@testable import Stormo

/// What goes in and out by descriptors, whatever they are.
@Suite struct StandardStreamTests {
    /// Opens a file and closes it after `body`.
    private func with(_ path: String, _ flags: Int32, _ body: (Int32) async throws -> Void) async throws {
        let descriptor = open(path, flags | O_CLOEXEC)
        try #require(descriptor >= 0, "\(path): \(Files.text(ofError: errno))")
        defer { close(descriptor) }
        try await body(descriptor)
    }

    /// A pipe whose ends do not block, as when another program has switched that off.
    private func restlessPipe() throws -> (read: Int32, write: Int32) {
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        for end in ends { _ = fcntl(end, F_SETFL, O_NONBLOCK) }
        return (ends[0], ends[1])
    }

    /// What `lines` gives of a text, a list for each time, then its error.
    private func read(_ text: [UInt8], lineBytesMax: Int) async throws -> (lines: [[String]], error: String?) {
        let ends = try restlessPipe()
        defer { close(ends.read) }
        DetachedThread.start {
            try? Descriptor.writeAll(text, to: ends.write)
            close(ends.write)
        }
        var lines = InputLines(StandardInput(descriptor: ends.read), lineBytesMax: lineBytesMax)
        var found: [[String]] = []
        do {
            while let next = try await lines.next() { found.append(next.map { String(decoding: $0, as: UTF8.self) }) }
        } catch { return (found, "\(error)") }
        return (found, nil)
    }

    @Test func `what a full disk does not take is an error`() async throws {
        try await with("/dev/full", O_WRONLY) { full in
            let output = StandardOutput(descriptor: full)
            #expect(output.write([]) && !output.write([1]))
            let error = #expect(throws: FileError.self) { try output.finish() }
            #expect(error?.description == "standard output: No space left on device")
        }
    }

    @Test func `a reader that is gone is no error`() throws {
        signal(SIGPIPE, SIG_IGN)
        let ends = try restlessPipe()
        defer { close(ends.write) }
        close(ends.read)
        let output = StandardOutput(descriptor: ends.write)
        #expect(!output.write([1]))
        try output.finish()
    }

    @Test func `descriptors that do not block are waited for`() async throws {
        let ends = try restlessPipe()
        defer { close(ends.read) }
        // More than a pipe holds: the reader finds nothing at first, the writer no room later.
        let sent = (0..<300_000).map { UInt8(truncatingIfNeeded: $0) }
        let isWritten = Mutex(false)
        DetachedThread.start {
            let isDone = StandardOutput(descriptor: ends.write).write(sent)
            isWritten.withLock { $0 = isDone }
            close(ends.write)
        }
        #expect(try StandardInput(descriptor: ends.read).rest(bytesMax: sent.count) == sent)
        #expect(isWritten.withLock { $0 })
    }

    @Test func `what cannot be read is no end`() async throws {
        try await with("/tmp", O_RDONLY) { directory in
            var lines = InputLines(StandardInput(descriptor: directory), lineBytesMax: 10)
            let error = await #expect(throws: FileError.self) { _ = try await lines.next() }
            #expect(error?.description == "standard input: Is a directory")
        }
    }

    @Test func `lines come as they are, with or without a last end`() async throws {
        #expect(try await read(Array("a\n\nb".utf8), lineBytesMax: 10).lines.flatMap { $0 } == ["a", "", "b"])
        #expect(try await read(Array("a\n\n".utf8), lineBytesMax: 10).lines.flatMap { $0 } == ["a", ""])
        #expect(try await read([], lineBytesMax: 10).lines.isEmpty)
        let long = String(repeating: "x", count: 200_000)
        let (lines, error) = try await read(Array("\(long)\nb\n".utf8), lineBytesMax: 200_000)
        #expect(lines.flatMap { $0 } == [long, "b"] && error == nil)
    }

    @Test func `what stands before a line that is too long is given`() async throws {
        let text = Array("a\nb\n".utf8) + [UInt8](repeating: 0x78, count: 100_000)
        let (lines, error) = try await read(text, lineBytesMax: 10_000)
        #expect(lines.flatMap { $0 } == ["a", "b"])
        #expect(error == "standard input: line 3 is longer than 10000 bytes")
    }

    @Test(arguments: [
        ("plain \"è\" \\n", "plain \"è\" \\n"), ("a\nb\tc\r", #"a\nb\tc\r"#), ("\u{1B}[2J\u{7F}", #"\x1B[2J\x7F"#),
        ("\u{85}\u{2028}", #"\xC2\x85\xE2\x80\xA8"#), ("", ""),
    ])
    func `text for people stays on its line`(_ text: String, _ line: String) {
        #expect(PrintedBytes.line(Array(text.utf8)) == line)
    }

    @Test func `what is no text is shown as bytes`() {
        #expect(PrintedBytes.line([0x61, 0xFF, 0xC3, 0x62, 0x00]) == #"a\xFF\xC3b\x00"#)
    }
}

/// Signals while nobody waits for them.
@Suite(.serialized) struct EndingSignalTests {
    /// A signal that is still pending would end the process with all its tests. Ignoring it discards it (sigaction(2)).
    private func release(_ numbers: [Int32]) {
        for number in numbers { signal(number, SIG_IGN) }
        EndingSignals.release(numbers)
    }

    @Test func `a signal is kept until somebody asks for it`() async throws {
        let signals = try EndingSignals.take([SIGUSR1])
        defer { release([SIGUSR1]) }
        // At once, before anything can have begun to wait.
        kill(getpid(), SIGUSR1)
        kill(getpid(), SIGUSR1)
        var found = signals.makeAsyncIterator()
        #expect(await found.next() == SIGUSR1)
    }

    @Test func `a signal that the process was started to ignore stays ignored`() async throws {
        signal(SIGUSR2, SIG_IGN)
        let signals = try EndingSignals.take([SIGUSR2, SIGUSR1])
        defer { release([SIGUSR2, SIGUSR1]) }
        kill(getpid(), SIGUSR2)
        kill(getpid(), SIGUSR1)
        var found = signals.makeAsyncIterator()
        #expect(await found.next() == SIGUSR1)
    }
}
