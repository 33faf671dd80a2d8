import FoundationEssentials
import Testing

@testable import CommandKit
@testable import Stormo

@Suite struct ChildLogTests {
    private let usual = "2026-01-31T08:15:30.250Z INFO  node: node-1 listens on 127.0.0.1:7400"

    @Test func `the last words of a command are the reason, whatever follows`() {
        let text = """
            \(usual)
            stormo: 127.0.0.1:7400 is already in use: stop the other process
            2026-01-31T08:15:31.250Z INFO  node: bye
            """
        let reason = "127.0.0.1:7400 is already in use: stop the other process"
        #expect(ChildLog.reason(of: .code(1), in: text) == reason)
        #expect(ChildLog.reason(of: .code(78), in: text) == reason)
    }

    @Test func `a crash is found above the calls that led to it`() {
        let text =
            "\(usual)\nNode/Ring.swift:12: Fatal error: Index out of range\n\n0 main in stormo\n1 start in libc\n"
        #expect(ChildLog.reason(of: .signal(5), in: text) == "Fatal error: Index out of range")
    }

    @Test func `an error in the log is better than nothing, and a line without one only for who ended itself`() {
        let text = "2026-01-31T08:15:30.250Z ERROR node: the disk is full path=/data\n\(usual)\n"
        #expect(ChildLog.reason(of: .code(1), in: text) == "node: the disk is full path=/data")
        #expect(ChildLog.reason(of: .code(127), in: "\(usual)\nlibz.so.1: cannot open\n") == "libz.so.1: cannot open")
        #expect(ChildLog.reason(of: .signal(9), in: usual) == nil)
        #expect(ChildLog.reason(of: .code(1), in: "") == nil)
    }

    @Test func `what an earlier run has written is no reason`() throws {
        let path = "\(FileManager.default.temporaryDirectory.path)/stormo-log-\(UInt64.random(in: 0 ... .max))"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let previous = Array("stormo: the previous reason\n".utf8)
        try Files.replace(path, with: previous)
        let log = ChildLog(path: path)
        #expect(log.reason(of: .code(1)) == nil)
        let noise = [UInt8](repeating: UInt8(ascii: "x"), count: 2 * ChildLog.bytesMax) + [0x0A]
        try Files.replace(path, with: previous + noise + Array("stormo: the new one\n".utf8))
        #expect(log.reason(of: .code(1)) == "the new one")
        #expect(log.reason(of: .code(0)) == nil)
    }
}
