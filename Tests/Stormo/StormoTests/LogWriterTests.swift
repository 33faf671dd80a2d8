import Dispatch
import Synchronization
import Testing
import WireTransport

@testable import CommandKit

@Suite struct LogWriterTests {
    /// A reader that blocks at the line "stall" until it is resumed, and fails at the line "fail".
    private final class Reader: Sendable {
        let lines = Mutex<[String]>([])
        let stalled = DispatchSemaphore(value: 0)
        let resumed = DispatchSemaphore(value: 0)

        func writer(bytesMax: Int) -> LogWriter? {
            LogWriter(bytesMax: bytesMax, write: { self.read($0) }, notice: { Array("dropped \($0)".utf8) })
        }

        private func read(_ bytes: [UInt8]) -> Bool {
            let line = String(decoding: bytes, as: UTF8.self)
            if line == "stall" {
                stalled.signal()
                resumed.wait()
            }
            if line != "fail" { lines.withLock { $0.append(line) } }
            return line != "fail"
        }
    }

    private func written(_ lines: [String], bytesMax: Int) throws -> [String] {
        let reader = Reader()
        let writer = try #require(reader.writer(bytesMax: bytesMax))
        writer.append(Array("stall".utf8))
        reader.stalled.wait()
        for line in lines { writer.append(Array(line.utf8)) }
        #expect(!writer.flush(untilMs: SystemClock.monotonicMs + 5))
        reader.resumed.signal()
        #expect(writer.flush(untilMs: SystemClock.monotonicMs + 30_000))
        return reader.lines.withLock { Array($0.dropFirst()) }
    }

    @Test func `a stalled reader loses the oldest lines, and learns how many`() throws {
        #expect(try written(["a", "b", "c", "d", "e"], bytesMax: 2) == ["dropped 3", "d", "e"])
    }

    @Test func `lines within the bound all arrive in order`() throws {
        #expect(try written(["a", "b", "c"], bytesMax: 3) == ["a", "b", "c"])
    }

    @Test func `the last line is kept even if it exceeds the bound`() throws {
        #expect(try written(["a", "the reason"], bytesMax: 2) == ["dropped 1", "the reason"])
    }

    @Test func `lines whose write fails are reported with the next one`() throws {
        #expect(try written(["fail", "a"], bytesMax: 100) == ["dropped 1", "a"])
    }
}
