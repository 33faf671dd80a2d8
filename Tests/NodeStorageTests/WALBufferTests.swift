import CSQLite
import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// The buffer of the write-ahead log, against a plain array.
@Suite(.timeLimit(.minutes(2))) struct WALBufferTests {
    private final class Disk {
        var bytes = [UInt8](repeating: 0, count: 100 * WALFrames.frameBytes)
        var writes = 0
        var isFull = false

        var file: WALBuffer.File {
            WALBuffer.File(
                read: { target, offset in
                    target.copyBytes(from: self.bytes[Int(offset)..<Int(offset) + target.count])
                    return SQLITE_OK
                },
                write: { source, offset in
                    guard !self.isFull else { return SQLITE_FULL }
                    self.writes += 1
                    self.bytes.replaceSubrange(Int(offset)..<Int(offset) + source.count, with: source)
                    return SQLITE_OK
                }, size: { Int64(self.bytes.count) })
        }
    }

    @Test func `reads and the drained file have what was written last`() {
        var numbers = Numbers(11)
        let disk = Disk()
        var buffer = WALBuffer(disk.file)
        var model = disk.bytes
        var offset = 0
        for step in 0..<3_000 {
            let count = [8, 24, 4_096, WALFrames.frameBytes][Int(numbers.next() % 4)]
            offset = numbers.next() % 8 == 0 ? max(0, offset + Int.random(in: -9_000...4_000, using: &numbers)) : offset
            if offset + count > model.count { offset = 0 }
            var bytes = [UInt8](repeating: UInt8(truncatingIfNeeded: step), count: count)
            if numbers.next() % 4 == 0 {
                let code = bytes.withUnsafeMutableBytes { buffer.read(into: $0, at: Int64(offset)) }
                #expect(code == SQLITE_OK && bytes[...] == model[offset..<offset + count], "step \(step)")
            } else {
                #expect(bytes.withUnsafeBytes { buffer.write($0, at: Int64(offset)) } == SQLITE_OK)
                model.replaceSubrange(offset..<offset + count, with: bytes)
                offset += count
            }
            if step % 500 == 499 { #expect(buffer.drain() == SQLITE_OK && disk.bytes == model) }
        }
    }

    @Test func `frames in a row are written together, and a failure is reported once`() {
        let disk = Disk()
        var buffer = WALBuffer(disk.file)
        let frame = [UInt8](repeating: 1, count: WALFrames.frameBytes)
        for number in 0..<63 { _ = frame.withUnsafeBytes { buffer.write($0, at: Int64(number * frame.count)) } }
        #expect(disk.writes == 2)
        disk.isFull = true
        #expect([buffer.drain(), buffer.drain()] == [SQLITE_FULL, SQLITE_OK])
    }

    /// Pages that leave the cache and change again make SQLite renew the checksums of the log.
    @Test func `a transaction larger than the cache is recovered from the log alone`() throws {
        let directory = TemporaryDirectory()
        let database = try SQLiteDatabase(path: directory.path + "/test.sqlite", cacheBytes: 64 << 10)
        try database.execute(
            """
            CREATE TABLE rows (id INTEGER PRIMARY KEY, number INTEGER, filler BLOB);
            BEGIN;
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
                INSERT INTO rows SELECT i, 2, zeroblob(500) FROM n;
            UPDATE rows SET number = 3;
            COMMIT;
            """)
        let crashed = try directory.copy()
        database.close()
        let recovered = try SQLiteDatabase(path: crashed.path + "/test.sqlite", cacheBytes: 64 << 10)
        #expect(try recovered.number("SELECT sum(number) FROM rows") == 6_000)
        recovered.close()
    }
}
