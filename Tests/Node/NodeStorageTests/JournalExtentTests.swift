import Glibc
import NodeCore
import Synchronization
import Testing
import Wire

@testable import NodeStorage

/// A journal that has lost its newest file, or a part of it, is refused; one that only a crash has interrupted opens.
@Suite(.timeLimit(.minutes(4))) struct JournalExtentTests {
    private let limits = JournalLimits(segmentBytes: 64 << 10, segmentsMax: 4, saltSeed: 1)
    private let disk = MemoryDisk()

    private func new(slots: Int, bytes: Int = 64 << 10) throws -> Journal {
        for slot in 0..<slots { try disk.prepare(slot, bytes: bytes) }
        return try Journal.recover(disk: disk, limits: limits, flushedUse: 0) { _ in }
    }

    private func commit(bytes: Int = 1_000, _ journal: inout Journal) throws {
        var buffer = JournalBuffer()
        buffer.append(.register(Key("k"), state(1, String(repeating: "x", count: bytes))))
        try journal.commit(buffer)
    }

    /// The number of entries that a start finds; nil when it reports damage.
    private func entries(on disk: MemoryDisk, flushed: UInt64 = 0) throws -> Int? {
        try StorageOpenError.unlessCorrupt { () throws(StorageOpenError) -> Int? in
            var count = 0
            _ = try Journal.recover(disk: disk, limits: limits, flushedUse: flushed) { _ in count += 1 }
            return count
        }
    }

    private func cut(_ slot: Int, to bytes: Int?) -> MemoryDisk {
        var images = disk.images
        images[slot] = bytes.map { Array(images[slot, default: []].prefix($0)) }
        return MemoryDisk(images, extent: disk.readExtent())
    }

    @Test(arguments: [16 << 10, 64 << 10])
    func `every cut of the newest file is damage, also where it has grown`(bytes: Int) throws {
        var journal = try new(slots: 1, bytes: bytes)
        for _ in 0..<20 { try commit(&journal) }
        let size = try #require(disk.images[0]?.count)
        #expect(size > 16 << 10)
        #expect(try entries(on: cut(0, to: size)) == 20)
        for end in Array(stride(from: 0, to: size, by: 512)) + [size - 1] {
            #expect(try entries(on: cut(0, to: end)) == nil, "cut at \(end)")
        }
    }

    @Test func `a missing newest file is damage unless the database has its content`() throws {
        var journal = try new(slots: 3)
        try commit(&journal)
        _ = journal.seal()
        try commit(&journal)
        #expect(try entries(on: cut(1, to: nil)) == nil)
        #expect(try entries(on: cut(1, to: nil), flushed: 1) == nil)
        #expect(try entries(on: cut(1, to: nil), flushed: 2) == 0)
        #expect(try entries(on: cut(2, to: nil)) == 2, "a spare holds nothing")
    }

    @Test func `a torn block that was to grow the file is cut`() throws {
        var journal = try new(slots: 1, bytes: 16 << 10)
        try commit(&journal)
        let extent = disk.readExtent()
        try commit(bytes: 20_000, &journal)
        let image = try #require(disk.images[0])
        #expect(try entries(on: MemoryDisk([0: Array(image[..<20_000])], extent: extent)) == 1)
    }

    @Test func `a crash while a use begins or the extent is written is no damage`() throws {
        var journal = try new(slots: 2)
        try commit(&journal)
        _ = journal.seal()
        let (old, oldExtent) = (disk.images, disk.readExtent())
        try commit(&journal)
        for end in [0, 20, 48, 4_200, 8_300] {
            var images = old
            images[1]?.replaceSubrange(..<end, with: try #require(disk.images[1])[..<end])
            #expect(try entries(on: MemoryDisk(images, extent: oldExtent)) == 1, "torn at \(end)")
        }
        for end in 0...JournalExtent.encodedCount {
            let torn = Array(disk.readExtent()[..<end] + oldExtent[end...])
            #expect(try entries(on: MemoryDisk(disk.images, extent: torn)) == 2, "torn at \(end)")
        }
    }

    @Test func `a block whose extent could not be stored is committed once`() throws {
        var journal = try new(slots: 2, bytes: 16 << 10)
        disk.state.withLock { $0.extentFailures = 1 }
        #expect(throws: JournalFailure.self) { try commit(&journal) }
        try commit(&journal)
        #expect(try entries(on: disk.afterCrash()) == 1)
        #expect(try entries(on: cut(0, to: 12 << 10)) == nil)
    }

    @Test func `shrinking is no damage, and keeps the newest file`() throws {
        var journal = try new(slots: 4)
        for _ in 0..<4 {
            _ = journal.seal()
            try commit(&journal)
        }
        try journal.shrink()
        #expect(disk.images[3]?.count == 12 << 10)
        #expect(try entries(on: disk.afterCrash()) == 4)
        #expect(try entries(on: cut(3, to: 9_000)) == nil)
        journal.free(upTo: journal.seal())
        try journal.shrink()
        #expect(disk.images.keys.sorted() == [0, 3])
    }

    @Test func `the stored form stays`() throws {
        let bytes = JournalExtent(use: 3, bytes: 1 << 16).encoded
        let numbers: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0]
        #expect(Array(bytes[..<32]) == Array("STORMOJE".utf8) + numbers)
        #expect(try JournalExtent.decode(bytes, of: "") == JournalExtent(use: 3, bytes: 1 << 16))
    }

    @Test(arguments: ["truncated", "deleted", "deleted with its folder"])
    func `a node neither starts nor salvages without its newest file`(how: String) throws {
        let directory = TemporaryDirectory()
        let journal = directory.path + "/journal"
        for run in 0..<2 {
            // The first run stands for a release that wrote no extent.
            try PosixDirectory.removeFile(journal + "/" + JournalExtent.fileName)
            let test = try TestEngine(directory)
            test.apply(.register(Key("k\(run)"), state(1, "v")))
            test.settle()
            #expect(try test.value("k0") == "v")
            try test.engine.close()
        }
        let files = try PosixDirectory.names(journal).filter { $0.hasSuffix(".journal") }.map { journal + "/" + $0 }
        let newest = try #require(try files.first { try read($0)[16] == 2 })
        switch how {
        case "truncated": try write(Array(try read(newest)[..<8_200]), to: newest)
        case "deleted": try PosixDirectory.removeFile(newest)
        default: try PosixDirectory.removeTree(journal)
        }
        let opening = #expect(throws: StorageOpenError.self) { _ = try TestEngine(directory) }
        #expect(opening?.description.contains(how == "truncated" ? "was truncated" : "is missing") == true)
        let salvage = #expect(throws: StorageOpenError.self) { _ = try TestEngine(directory, salvage: true) }
        #expect(salvage?.description.contains("as a replacement of this node") == true)
    }
}
