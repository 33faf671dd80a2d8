import Glibc
import NodeCore
import Synchronization
import Testing
import Wire

@testable import NodeStorage

/// Dead space returns even where a hole frees nothing, so these tests go by the lengths of the files.
@Suite(.timeLimit(.minutes(4))) struct CompactorTests {
    private static let valueBytes = 64 << 10

    @Test(arguments: [false, true]) func `partly dead files are rewritten on request and on a full disk`(isFull: Bool)
        throws
    {
        let directory = TemporaryDirectory()
        let disk = try CrashingFileSystem(directory)
        defer { disk.unmount() }
        let test = try TestEngine(directory) { ($0.journalSegmentBytes, $0.reserveBytesMax) = (2 << 20, 1 << 20) }
        let files = test.engine.flushedKeys.files
        func fileBytes() -> Int {
            ((try? files.list()) ?? []).reduce(0) { sum, file in
                var status = stat()
                return stat(files.path(file), &status) == 0 ? sum + status.st_size : sum
            }
        }
        for number in 0..<64 {
            test.apply(.register(Key("k\(number)"), state(1, noise(Self.valueBytes, seed: UInt64(number)))))
            if number % 16 == 15 { test.drain() }
        }
        for number in 0..<64 where number % 4 != 0 { test.apply(.register(Key("k\(number)"), tombstone(5))) }
        test.drain()
        test.until { test.engine.statistics[storage: "run_bytes"] < 17 * Self.valueBytes }
        #expect(fileBytes() > 64 * Self.valueBytes, "a disk with room is not rewritten unasked")
        if isFull {
            test.until {
                disk.faults.withLock { $0.freeBytes = min($0.freeBytes ?? .max, 900 << 10) }
                test.engine.maintain(nowMs: 0)
                return fileBytes() < 17 * Self.valueBytes
            }
        } else {
            test.compact()
            let before = try files.list()
            test.compact()
            #expect(try fileBytes() < 17 * Self.valueBytes && files.list() == before)
        }
        for number in stride(from: 0, to: 64, by: 4) {
            #expect(try test.value("k\(number)") == noise(Self.valueBytes, seed: UInt64(number)))
        }
    }
}
