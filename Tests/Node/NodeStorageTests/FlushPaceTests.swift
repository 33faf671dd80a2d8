import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// When a flush counts as late, and what its rate is taken to be.
@Suite(.timeLimit(.minutes(4))) struct FlushPaceTests {
    @Test func `a flush that is in time sets no rate`() {
        var pace = FlushPace()
        pace.beginFlush(bytes: 60_000, nowMs: 0)
        #expect(pace.bytesPerSecond(nowMs: 30_000) == nil)
        pace.endFlush(nowMs: 30_000)
        pace.beginFlush(bytes: 60_000, nowMs: 30_001)
        #expect(!pace.isBehind)
    }

    @Test func `the rate falls while a flush is overdue`() {
        var pace = FlushPace()
        pace.fallBehind(bytes: 60_000, nowMs: 1_000)
        pace.fallBehind(bytes: 90_000, nowMs: 1_500)
        #expect(
            [1_000, 2_000, 3_000, 7_000].map { pace.bytesPerSecond(nowMs: $0) } == [60_000, 60_000, 30_000, 10_000])
    }

    @Test func `flushes that follow a late one are paced by the measured rate, until the load ends`() {
        var pace = FlushPace()
        pace.fallBehind(bytes: 64_000, nowMs: 0)
        pace.endFlush(nowMs: 4_000)
        #expect(pace.bytesPerSecond(nowMs: 4_000) == nil)
        pace.beginFlush(bytes: 32_000, nowMs: 4_000)
        #expect(pace.bytesPerSecond(nowMs: 4_000) == 16_000)
        pace.endFlush(nowMs: 10_000)
        pace.beginFlush(bytes: 64_000, nowMs: 10_500)
        // The mean of 4 s and 12 s for these bytes.
        #expect(pace.bytesPerSecond(nowMs: 10_500) == 8_000)
        pace.endFlush(nowMs: 12_000)
        pace.beginFlush(bytes: 64_000, nowMs: 13_000)
        #expect(!pace.isBehind)
    }

    @Test func `the engine reports a late flush until it is written`() throws {
        let directory = TemporaryDirectory()
        let test = try TestEngine(directory) {
            $0.memtableBytesMax = 64 << 10
            $0.lateFlushBytesMin = 0
        }
        let value = String(repeating: "v", count: 16 << 10)
        // Without a commit nothing is flushed. Four values fill a memtable.
        for number in 1...6 { test.apply(.register(Key("k\(number)"), state(1, value))) }
        #expect(test.engine.writePressure.flushBytesPerSecond == nil)
        for number in 7...9 { test.apply(.register(Key("k\(number)"), state(1, value))) }
        let pressure = test.engine.writePressure
        #expect(pressure.flushBytesPerSecond != nil && pressure.excessBytes > 16 << 10)
        #expect(pressure.unsyncedBytes > 9 * value.count && pressure.appliedBytes == pressure.unsyncedBytes)
        test.drain()
        #expect(test.engine.writePressure == WritePressure(appliedBytes: pressure.appliedBytes))
        try test.engine.close()
    }

    @Test func `a segment that the journal waits for is finished without writing the rest`() throws {
        let directory = TemporaryDirectory()
        let disk = try PosixJournalDisk(directory: directory.path + "/journal")
        var pieces = 0
        try disk.prepare(0, bytes: 4 << 20) {
            pieces += 1
            return pieces == 2
        }
        #expect(pieces == 2)
        #expect(try disk.read(0, at: 0, count: 5 << 20) == [UInt8](repeating: 0, count: 4 << 20))
    }
}
