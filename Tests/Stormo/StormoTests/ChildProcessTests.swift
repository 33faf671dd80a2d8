import FoundationEssentials
import Glibc
import Testing

@testable import CommandKit
@testable import Stormo

@Suite struct ChildProcessTests {
    /// Runs a shell script as a child; gives how it ended and what it wrote.
    private func run(_ script: String, inheriting signals: [Int32] = []) async throws -> (ChildExit, String) {
        let log = "\(FileManager.default.temporaryDirectory.path)/stormo-child-\(UInt64.random(in: 0 ... .max))"
        defer { try? FileManager.default.removeItem(atPath: log) }
        let lifeline = try ChildPipe()
        let command = ChildCommand(
            executable: "/bin/sh", arguments: ["-c", script], environment: ["GREETING": "hello"], logPath: log,
            inheritedSignals: signals)
        let (ends, source) = AsyncStream.makeStream(of: ChildExit.self)
        _ = try ChildProcess.spawn(command, lifeline: lifeline) { source.yield($0) }
        var iterator = ends.makeAsyncIterator()
        let status = try #require(await iterator.next())
        return (status, String(decoding: try Files.read(log, bytesMax: 1 << 16), as: UTF8.self))
    }

    @Test func `a child has its environment, and its output is in its log`() async throws {
        let (status, text) = try await run("echo $GREETING; echo problem >&2; exit 7")
        #expect(status == .code(7))
        #expect(text == "hello\nproblem\n")
    }

    @Test func `a child that is killed is distinguished`() async throws {
        let (status, _) = try await run("kill -9 $$")
        #expect(status == .signal(9))
    }

    @Test func `a child has a process group of its own`() async throws {
        let (_, text) = try await run("read -r _ _ _ _ group _ < /proc/$$/stat; echo $group; echo $$")
        let lines = text.split(separator: "\n")
        #expect(lines.count == 2 && lines[0] == lines[1], "\(text)")
    }

    @Test func `a program that does not exist is reported at once`() throws {
        let command = ChildCommand(executable: "/nonexistent", arguments: [], environment: [:], logPath: "/dev/null")
        #expect { try ChildProcess.spawn(command, lifeline: try ChildPipe()) { _ in } } throws: {
            "\($0)" == "/nonexistent: No such file or directory"
        }
    }

    @Test func `a signal is ignored in a child only where that was asked for`() async throws {
        // Nothing else in these tests uses it.
        signal(SIGUSR2, SIG_IGN)
        defer { signal(SIGUSR2, SIG_DFL) }
        #expect(try await run("kill -USR2 $$; exit 7").0 == .signal(SIGUSR2))
        #expect(try await run("kill -USR2 $$; exit 7", inheriting: [SIGUSR2]).0 == .code(7))
    }

    @Test func `a reserved port is free for a child, and for no other up`() throws {
        let port = try #require((20_000...Ports.last).first { Ports.reserve($0) == nil })
        #expect(Ports.isFree(port) && !Ports.answers(port))
        #expect(Ports.reserve(port) == .up)
    }

    @Test func `a port where a program listens is not reserved`() throws {
        let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(listener) }
        #expect(listen(listener, 1) == 0)
        var address = sockaddr_in()
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        withUnsafeMutablePointer(to: &address) {
            _ = $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(listener, $0, &length) }
        }
        let port = Int(UInt16(bigEndian: address.sin_port))
        #expect(Ports.reserve(port) == .program(port: port))
        close(listener)
        #expect(Ports.reserve(port) == nil, "the failed attempt has kept nothing")
    }
}
