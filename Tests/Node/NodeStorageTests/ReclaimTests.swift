import Glibc
import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// The space of what was deleted returns without further writes, also on a full disk.
@Suite(.timeLimit(.minutes(2)), .enabled(if: SmallDisk.isPossible, "mounting needs the right to"))
final class ReclaimTests {
    private static let diskBytes = 12 << 20
    private static func value(_ number: Int) -> String { noise(1_000, seed: UInt64(number)) }

    private let disk: SmallDisk
    private var nowMs: UInt64 = 0
    private var end: Offset = 0

    init() throws { disk = try #require(SmallDisk(bytes: Self.diskBytes)) }

    private func open() throws -> TestEngine {
        try TestEngine(disk.directory) {
            $0.reserveBytesMax = 512 << 10
            $0.journalSegmentBytes = 1 << 20
            $0.memtableBytesMax = 2 << 20
        }
    }

    /// Lets the engine's time pass, a second at each step, until a condition holds.
    private func maintain(_ test: TestEngine, until condition: () -> Bool) {
        while test.deadline.allowsWaiting() {
            test.engine.maintain(nowMs: nowMs)
            if condition() { return }
            nowMs += 1_000
            usleep(2_000)
        }
    }

    /// Takes all free space, and waits until the flush of the active memtable fails even with the reserve.
    private func blockFlush(_ test: TestEngine) throws {
        try disk.fill()
        test.engine.flush()
        test.until { test.engine.statistics[storage: "flush_failures_total"] > 2 }
    }

    /// Waits until merges, the journal and the write-ahead log have no space left to give.
    private func idle(_ test: TestEngine) {
        let path = disk.directory.path
        maintain(test) {
            let results = test.engine.keyWorker.results
            return test.engine.flushedKeys.trees.keys.ranges.allSatisfy(\.isCounted)
                && results.debtBytes + results.unfreedBytes == 0
        }
        maintain(test) {
            DatabaseFiles.logBytes(path + "/state.sqlite") == 0
                && (try? PosixJournalDisk(directory: path + "/journal").slots().allSatisfy { $0.bytes <= 64 << 10 })
                    == true
        }
    }

    private func append(_ test: TestEngine, batches: Int = 1) throws {
        // Random bytes cost time in a debug build, so that all batches have the same.
        var next = try Self.template.get()
        for _ in 0..<batches {
            next.baseOffset = end
            end = next.endOffset
            test.apply(.append(partition, [next]))
        }
        test.settle()
    }

    private static let template = Result { try batch(0, 10, bytes: 5_000) }

    private func put(_ keys: Range<Int>, _ test: TestEngine) {
        for number in keys { test.apply(.register(Key("k\(number)"), state(1, Self.value(number)))) }
        test.settle()
    }

    private func delete(_ keys: Range<Int>, _ test: TestEngine) {
        for number in keys { test.apply(.register(Key("k\(number)"), tombstone(5))) }
        test.settle()
    }

    @Test func anIdleNodeFreesExpiredRecordsWithinAFile() throws {
        let test = try open()
        test.apply(.log(partition, facts()))
        for _ in 0..<8 {
            try append(test, batches: 10)
            test.drain()
        }
        #expect(disk.usedBytes > 4 << 20)
        test.apply(.log(partition, facts(first: end - 10)))
        maintain(test) { disk.usedBytes < 1 << 20 }
        #expect(try test.offsets(from: 0) == [end - 10])
        try append(test)
        try test.engine.close()
        let again = try open()
        #expect(try again.offsets(from: 0) == [end - 20, end - 10])
        try again.engine.close()
        try TestEngine(disk.directory, salvage: true).engine.close()
        #expect(try Quarantine.all(in: disk.directory.path).first?.ends?.ends[partition]?.map(\.offset).max() == end)
    }

    @Test func deletionsAreFlushedAndTheJournalShrinksWithinHalfAMinute() {
        var policy = SpacePolicy(StorageConfiguration(directory: "unused"), floorBytes: 0)
        var (flushedMs, shrunkMs): (UInt64?, UInt64?) = (nil, nil)
        for nowMs in stride(from: 0 as UInt64, to: 30_000, by: 50) {
            let due = policy.due(
                nowMs: nowMs, hasDeletions: flushedMs == nil, isFull: false, isFlushing: false, journalBytes: 0)
            if due.shrink, flushedMs != nil { shrunkMs = nowMs }
            guard due.flush else { continue }
            flushedMs = nowMs
            policy.froze(withDeletions: true)
        }
        #expect(flushedMs == 15_000 && shrunkMs == 20_000)
    }

    @Test(arguments: [false, true]) func aDiskThatRecordsFilledIsFreedByRetention(restarts: Bool) throws {
        var test = try open()
        test.apply(.log(partition, facts()))
        while disk.usedBytes < Self.diskBytes * 3 / 4 || test.engine.readOnlyReason == nil {
            try #require(test.deadline.allowsWaiting())
            try append(test)
            maintain(test) { !test.engine.isFlushing }
        }
        #expect(test.engine.acceptsDeletions)
        #expect(test.engine.statistics[storage: "flush_failures_total"] == 0)
        if restarts {
            try disk.fill()
            try test.engine.close()
            test = try open()
        }
        test.apply(.log(partition, facts(first: end)))
        maintain(test) { test.engine.readOnlyReason == nil }
        try append(test)
        test.drain()
        #expect(try test.offsets(from: 0) == [end - 10])
        try test.engine.close()
    }

    @Test func aNodeStartsOnADiskThatAFailedFlushFilledWithoutAReserve() throws {
        let before = try TestEngine(disk.directory) { $0.journalSegmentBytes = 1 << 20 }
        before.apply(.log(partition, facts()))
        try append(before, batches: 40)
        before.drain()
        try append(before, batches: 16)
        before.apply(.fact(.peers, [1]))
        before.settle()
        try write([UInt8](repeating: 1, count: 400 << 10), to: disk.directory.path + "/gap")
        try disk.fill()
        unlink(disk.directory.path + "/gap")
        before.engine.flush()
        before.until { before.engine.readOnlyReason != nil }
        try before.engine.close()
        // The closed database has given up its write-ahead log, and needs 32 KiB of that to open.
        try write([UInt8](repeating: 1, count: 32 << 10), to: disk.directory.path + "/gap")
        try disk.fill()
        unlink(disk.directory.path + "/gap")

        let test = try open()
        #expect(try test.offsets(from: 0, bytesMax: 8 << 20).count == 56)
        test.apply(.remove(partition))
        maintain(test) { test.isFlushed && test.engine.readOnlyReason == nil }
        #expect(test.engine.fact(.peers) == [1])
        try test.engine.close()
    }

    /// Another process takes all space while a memtable larger than the reserve waits.
    @Test func aDeletedLogMakesRoomForTheFlushBeforeIt() throws {
        let test = try open()
        let other = PartitionID(topic: TopicID(0x11), index: 0)
        test.apply(.log(partition, facts()), .log(other, facts()))
        for _ in 0..<5 {
            try append(test, batches: 10)
            test.drain()
        }
        idle(test)
        let kept = try batch(0, 8, bytes: 100_000)
        test.apply(.append(other, [kept]))
        test.settle()
        try blockFlush(test)
        #expect(test.engine.readOnlyReason != nil && test.engine.acceptsDeletions)
        test.apply(.remove(partition))
        maintain(test) { test.engine.readOnlyReason == nil && !test.engine.isFlushing }
        try test.engine.close()
        let again = try open()
        #expect(again.engine.recoveredLogs().map(\.partition) == [other])
        #expect(try again.engine.batches(other, from: 0, limit: .max, bytesMax: 1 << 20) == [kept])
        try again.engine.close()
    }

    @Test func deletedValuesMakeRoomForTheFlushBeforeThem() throws {
        let test = try open()
        for start in stride(from: 0, to: 4_000, by: 500) {
            put(start..<start + 500, test)
            test.drain()
        }
        idle(test)
        put(4_000..<4_700, test)
        try blockFlush(test)
        for start in stride(from: 0, to: 4_000, by: 200) {
            delete(start..<start + 200, test)
            maintain(test) { test.engine.acceptsDeletions }
        }
        maintain(test) { test.engine.readOnlyReason == nil && test.isFlushed }
        maintain(test) { test.engine.statistics[storage: "keys"] == 700 }
        try test.engine.close()
        let again = try open()
        for number in 0..<4_700 {
            #expect(try again.value("k\(number)") == (number < 4_000 ? nil : Self.value(number)))
        }
        try again.engine.close()
    }

    @Test func theRunsShrinkAfterMassDeletion() throws {
        let test = try open()
        for start in stride(from: 0, to: 3_000, by: 500) {
            put(start..<start + 500, test)
            test.drain()
        }
        maintain(test) { test.engine.statistics[storage: "run_bytes"] > 3_000_000 }
        delete(100..<3_000, test)
        maintain(test) { disk.usedBytes < 3 << 19 }
        #expect(test.engine.flushedKeys.trees.ranges.reduce(0) { $0 + $1.weight } < 1 << 20)
        try test.engine.close()
        let again = try open()
        for number in 0..<3_000 { #expect(try again.value("k\(number)") == (number < 100 ? Self.value(number) : nil)) }
        #expect(try again.keys(limit: 10_000).count == 3_000)
        try again.engine.close()
    }

    @Test func anUnfinishedSegmentKeepsNoSpace() throws {
        try open().engine.close()
        let journal = disk.directory.path + "/journal"
        let before = disk.usedBytes
        #expect(throws: DiskError.self) { try PosixJournalDisk(directory: journal).prepare(7, bytes: Self.diskBytes) }
        #expect(disk.usedBytes == before)
        // As a crash in the middle leaves it.
        try disk.fill()
        try PosixDirectory.rename(disk.directory.path + "/filler", to: journal + "/0007.journal.new")
        try open().engine.close()
        #expect(disk.usedBytes < 1 << 20)
    }
}
