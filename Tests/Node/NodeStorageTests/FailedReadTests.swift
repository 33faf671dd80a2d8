import CSQLite
import Glibc
import NodeCore
import Synchronization
import Testing
import Wire

@testable import NodeStorage

/// Makes one of SQLite's reads in a directory fail with EIO, by replacing the system call in SQLite's own layer.
private enum ReadFault {
    private typealias Read = @convention(c) (Int32, UnsafeMutableRawPointer?, Int, off_t) -> Int
    private static let state = Mutex<(directory: String, readsLeft: Int)?>(nil)

    /// Runs `body` while read number `number` fails, counted from 1. Returns whether there was such a read.
    static func failing(_ number: Int, in directory: String, _ body: () throws -> Void) throws -> Bool {
        let system = try #require(sqlite3_vfs_find(nil))
        let read: Read = { descriptor, buffer, count, offset in
            guard ReadFault.strikes(descriptor) else { return pread(descriptor, buffer, count, offset) }
            errno = EIO
            return -1
        }
        for name in ["pread", "pread64"] {
            _ = system.pointee.xSetSystemCall(system, name, unsafeBitCast(read, to: sqlite3_syscall_ptr.self))
        }
        state.withLock { $0 = (directory, number) }
        defer { state.withLock { $0 = nil } }
        try body()
        return state.withLock { $0?.readsLeft ?? 1 <= 0 }
    }

    private static func strikes(_ descriptor: Int32) -> Bool {
        state.withLock { state in
            guard let directory = state?.directory else { return false }
            var path = [CChar](repeating: 0, count: 256)
            let count = readlink("/proc/self/fd/\(descriptor)", &path, path.count)
            guard count > 0, path.starts(with: directory.utf8CString.dropLast()) else { return false }
            state?.readsLeft -= 1
            return state?.readsLeft == 0
        }
    }
}

/// An intact database is never reported as damaged, whatever fails or opens it in between.
@Suite(.timeLimit(.minutes(2)), .serialized) struct FailedReadTests {
    private static let keys = 40
    private static let other = PartitionID(topic: TopicID(0x11), index: 0)
    private static let value = String(repeating: "v", count: 300)

    /// A directory as a crash leaves it, with its newest batches indexed in the write-ahead log only.
    private func crashed(keys: Int = keys, value: String = value) throws -> TemporaryDirectory {
        let directory = TemporaryDirectory()
        // Little cache and one memtable: a large transaction spills pages into the log and then overwrites them there.
        let test = try TestEngine(directory) {
            $0.sqliteCacheBytes = 1 << 20
            $0.journalSegmentBytes = 16 << 20
        }
        test.apply(.log(partition, facts()), .append(partition, [try batch(0, 5)]))
        test.drain()
        // A reader that never moves keeps checkpoints from copying the log.
        let reader = try SQLiteDatabase(path: directory.path + "/state.sqlite", cacheBytes: 1 << 20)
        try reader.execute("BEGIN; SELECT count(*) FROM batches")
        for number in 0..<keys { test.apply(.register(Key("k\(number)"), state(1, value))) }
        // The index then takes about as many bytes as the values.
        var next = try batch(0, 1)
        test.apply(.log(Self.other, facts()))
        for offset in 0..<Offset(keys * value.count / 40) {
            next.baseOffset = offset
            test.apply(.append(Self.other, [next]))
        }
        test.drain()
        _ = test.counted("keys")
        let copy = try directory.copy()
        reader.close()
        try test.engine.close()
        return copy
    }

    @Test func noFailedReadCountsAsDamage() throws {
        let original = try crashed()
        var failures = 0
        for number in 1... {
            let directory = try original.copy()
            let hasFailed = try ReadFault.failing(number, in: directory.path) {
                do {
                    let test = try TestEngine(directory)
                    defer { #expect(test.engine.damage == nil, "read \(number)") }
                    #expect(try test.keys().count == Self.keys)
                    #expect(try test.offsets(from: 0) == [0])
                    test.apply(.register(Key("k0"), state(2, "new")))
                    test.drain()
                } catch StorageOpenError.database, StoreError.io { failures += 1 }
            }
            let again = try TestEngine(directory)
            #expect(try again.keys().count == Self.keys && again.offsets(from: 0) == [0], "read \(number)")
            try again.engine.close()
            guard hasFailed else { break }
        }
        #expect(failures > 10)
    }

    @Test(arguments: [(40, 300), (3_000, 1_000)])
    func anotherSQLiteMayOpenTheDatabaseAfterACrash(keys: Int, valueBytes: Int) throws {
        let value = String(repeating: "v", count: valueBytes)
        let directory = try crashed(keys: keys, value: value)
        let path = directory.path + "/state.sqlite"
        #expect(try read(path).count < read(path + "-wal").count)
        var connection: OpaquePointer?
        #expect(sqlite3_open(path, &connection) == SQLITE_OK)
        #expect(sqlite3_exec(connection, "SELECT count(*) FROM batches", nil, nil, nil) == SQLITE_OK)
        #expect(sqlite3_close(connection) == SQLITE_OK)
        #expect(!exists(path + "-wal"))

        let test = try TestEngine(directory)
        #expect(test.counted("sqlite_keys") == UInt64(keys))
        #expect(
            try test.engine.batches(Self.other, from: 0, limit: .max, bytesMax: .max).count == keys * valueBytes / 40)
        for number in 0..<keys { #expect(try test.value("k\(number)") == value) }
        #expect(try test.offsets(from: 0) == [0])
        try test.engine.close()
    }
}
