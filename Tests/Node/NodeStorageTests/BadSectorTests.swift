import Glibc
import NodeCore
import Synchronization
import Testing
import Wire

@testable import NodeStorage

/// A fault in one place is reported, holds up no other work, and costs only the keys that lay there.
@Suite(.timeLimit(.minutes(4))) final class BadSectorTests {
    private let directory = TemporaryDirectory()
    private let disk: CrashingFileSystem
    private var test: TestEngine
    private var model: [Key: RegisterState] = [:]
    private var time: UInt64 = 1

    init() throws {
        disk = try CrashingFileSystem(directory)
        test = try Self.open(directory)
    }

    deinit {
        try? test.engine.close()
        disk.unmount()
    }

    private static func open(_ directory: TemporaryDirectory) throws -> TestEngine {
        try TestEngine(directory) { ($0.rangeBytes, $0.cacheItemsMax, $0.flushPausesPerWork) = (32 << 10, 0, 0) }
    }

    private var trees: RunTrees { test.engine.flushedKeys.trees }

    private func statistic(_ statistic: Statistic) -> UInt64? { test.engine.statistics[statistic] }

    private func key(_ number: Int) -> Key { Key("k\(1_000 + number)") }

    private func put(_ key: Key, _ state: RegisterState?) {
        model[key] = state
        test.apply(state.map { .register(key, $0) } ?? .forget(key))
    }

    private func flush(_ numbers: some Sequence<Int>, bytes: Int = 300) {
        for number in numbers {
            time += 2
            put(key(number), state(time, noise(bytes, seed: time)))
        }
        test.drain()
    }

    /// Stores 500 keys in several ranges of one run each.
    private func fill() {
        flush(0..<500)
        test.compact()
        test.until { trees.keys.ranges.count > 3 }
    }

    private func expectModel(sourceLocation: SourceLocation = #_sourceLocation) throws {
        let page = try test.engine.registers(RegisterQuery(.tokens(.all, after: nil), limit: 9_999, bytesMax: 1 << 30))
        let isEqual = Dictionary(uniqueKeysWithValues: page.items.map { ($0.key, $0.state) }) == model
        let listed = try test.keys(bytesMax: 1 << 30).count
        #expect(isEqual && listed == model.count && test.engine.damage == nil, sourceLocation: sourceLocation)
    }

    @Test func `merges go on around an unreadable page, and only its keys are fetched`() throws {
        fill()
        let bad = trees.keys.ranges[1].runs[0].extent
        disk.spoil(bad)
        for _ in 0..<30 { flush(stride(from: 0, to: 500, by: 5)) }
        test.until { trees.ranges.allSatisfy { $0.runs.count < 12 } && !test.engine.lostKeys(limit: 1).isEmpty }
        #expect(statistic(.storageFailingFile) == bad.file && trees.keys.ranges.contains { $0.runs[0].extent == bad })
        #expect(test.engine.takeWarnings().contains { $0.contains("/\(bad.file).run") })
        #expect((1...20).contains(test.repair(from: model).count))
        test.until { statistic(.storageFailingFile) == nil && statistic(.storageRangesRepaired) == 1 }
        try expectModel()
    }

    @Test(arguments: TreeKind.allCases, [false, true])
    func `a lost run brings no older state back`(kind: TreeKind, restarts: Bool) throws {
        fill()
        put(key(1), tombstone(9_000))
        put(key(2), nil)
        flush([3])
        let run = try #require(trees[kind].ranges.first { $0.runs.count > 1 }?.runs.last)
        if restarts { try test.engine.close() }
        disk.spoil(run.extent)
        if restarts { test = try Self.open(directory) } else { try test.scrub() }
        #expect(test.repair(from: model).filter { !$0.isLocal } == (kind == .keys ? [key(3)] : []))
        #expect(statistic(.storageRangesRepaired) == 1 && test.counted("keys") == 498)
        try expectModel()
    }

    @Test func `the marks and the vote on the next ring are asked for, and a hint is dropped`() throws {
        for key in [MarkLedger.key, own("ring/1"), own("hint")] { put(key, state(1, "local")) }
        flush([0])
        disk.spoil(trees.keys.ranges[0].runs[0].extent)
        try test.scrub()
        #expect(Set(test.repair(from: model)).isSuperset(of: [MarkLedger.key, own("ring/1"), key(0)]))
        #expect(
            try test.engine.register(own("hint")) == .empty && test.engine.register(own("ring/1")) == state(1, "local"))
    }

    @Test func `the last copy is kept, and read again when its sector recovers`() throws {
        fill()
        disk.spoil(trees.keys.ranges[1].runs[0].extent)
        try test.scrub()
        test.until { !test.engine.lostKeys(limit: 1).isEmpty }
        test.compact()
        #expect(test.engine.statistics[storage: "merge_failures_total"] > 0)
        disk.faults.withLock { $0.badSectors = [] }
        test.until { !test.engine.hasDamagedRanges }
        try expectModel()
    }

    @Test func `damage in both trees needs a new copy of the node`() throws {
        fill()
        for kind in TreeKind.allCases { disk.spoil(trees[kind].ranges[0].runs[0].extent) }
        try test.scrub()
        #expect(test.repair(from: model).isEmpty && test.engine.damage?.contains(".run") == true)
    }

    @Test func `the large values of a lost block are freed`() throws {
        flush(0..<4, bytes: 20_000)
        let run = trees.keys.ranges[0].runs[0].extent
        let values = test.engine.flushedKeys.files.path(run.file + 1)
        try #require(exists(values))
        disk.spoil(run)
        try test.scrub()
        test.repair(from: model)
        test.until { !exists(values) }
        try expectModel()
    }

    @Test func `an unreadable value, batch or database page is damage`() throws {
        test.apply(.log(partition, facts()), .append(partition, [try batch(0, 50, bytes: 200), try batch(50, 3)]))
        flush(0..<2, bytes: 20_000)
        disk.spoil(Extent(file: trees.keys.ranges[0].runs[0].extent.file + 1, position: 0, bytes: 1))
        let log = LogPaths(directory: directory.path).file(partition, .appended(0))
        disk.faults.withLock { $0.badSectors.append((log, 0..<1)) }
        let ofValue = #expect(throws: StoreError.self) { try self.test.engine.register(self.key(0)) }
        guard case .corrupt(_, key(0))? = ofValue else { throw try #require(ofValue) }
        let ofBatch = #expect(throws: StoreError.self) { try self.test.offsets(from: 0) }
        guard case .corruptBatches(_, 0..<50)? = ofBatch else { throw try #require(ofBatch) }
        #expect(try test.engine.register(key(1)) == model[key(1)] && test.offsets(from: 50) == [50])

        try test.engine.close()
        disk.faults.withLock { $0.badSectors = [(directory.path + "/state.sqlite", 4_096..<1 << 20)] }
        let ofPage = #expect(throws: StorageOpenError.self) { try Self.open(self.directory) }
        guard case .corrupt? = ofPage else { throw try #require(ofPage) }
    }

    @Test func `a bad sector is recognised among files that have only holes`() throws {
        fill()
        let files = test.engine.flushedKeys.files
        let everything = try files.list().map { (path: files.path($0), place: 0..<Int.max) }
        for number in 0..<UInt64(40) { try write([UInt8](repeating: 0, count: 8_192), to: files.path(9_000 + number)) }
        try #require(everything.count < 4)
        disk.faults.withLock { $0.badSectors = everything }
        let error = #expect(throws: StoreError.self) { try self.test.engine.register(self.key(0)) }
        #expect(error?.isDamage == true)
    }

    @Test func `a disk that fails every read has no damage`() throws {
        fill()
        let files = test.engine.flushedKeys.files
        let journal = directory.path + "/journal"
        let paths = try files.list().map(files.path) + PosixDirectory.names(journal).map { journal + "/" + $0 }
        let everything = paths.map { (path: $0, place: 0..<Int.max) }
        disk.faults.withLock { $0.badSectors = everything }
        let error = #expect(throws: StoreError.self) { try self.test.engine.register(self.key(0)) }
        #expect(error?.isDamage == false && !test.engine.hasDamagedRanges)
    }

    @Test func `a merge that keeps failing is logged once, and holds up no other`() throws {
        fill()
        flush([0])
        let file = try #require(trees.keys.ranges[0].runs.last).extent.file
        let (path, otherBase) = (test.engine.flushedKeys.files.path(file), trees.keys.ranges[2].runs[0].extent)
        disk.faults.withLock { $0.forbiddenPath = path }
        for round in 0..<30 { flush(stride(from: round % 5, to: 500, by: 5)) }
        test.until {
            trees.ranges.allSatisfy { $0.runs.count < MergePolicy.runsPerRangeMax && $0.runs[0].extent != otherBase }
        }
        #expect(statistic(.storageFailingFile) == file && !test.engine.hasDamagedRanges)
        // The file holds one run of each tree.
        #expect(test.engine.takeWarnings().count { $0.contains("cannot merge") && $0.contains(path) } == 2)
        disk.faults.withLock { $0.forbiddenPath = nil }
        test.until { statistic(.storageSetbacks) == 0 && !exists(path) }
        try expectModel()
    }

    @Test func `flushes wait when no merge can bound the runs`() throws {
        let files = test.engine.flushedKeys.files
        disk.faults.withLock { $0.unreadableSuffix = ".run" }
        for round in 0..<UInt64(100) where test.engine.readOnlyReason == nil {
            put(key(0), state(round + 1, "v"))
            test.engine.flush()
            test.until { !test.engine.isFlushing || test.engine.readOnlyReason != nil }
        }
        #expect(test.engine.readOnlyReason?.contains(files.folder) == true)
        #expect((24...36).contains(test.engine.statistics[storage: "range_runs_max"]))
        disk.faults.withLock { $0.unreadableSuffix = nil }
        test.until { test.engine.readOnlyReason == nil && statistic(.storageSetbacks) == 0 }
        try expectModel()
    }

    @Test(arguments: [1, 2]) func `a file that cannot be freed holds up no other`(overwritten: Int) throws {
        let files = test.engine.flushedKeys.files
        for numbers in [0..<2, 2..<4] { flush(numbers, bytes: 20_000) }
        let values = try files.list().filter(RunFiles.holdsValues).sorted()
        disk.faults.withLock { $0.forbiddenPath = files.path(values[0]) }
        flush(0..<overwritten, bytes: 40_000)
        test.until { statistic(.storageFailingFile) == values[0] }
        flush(2..<4, bytes: 40_000)
        test.until { !exists(files.path(values[1])) }
        disk.faults.withLock { $0.forbiddenPath = nil }
        test.until { statistic(.storageSetbacks) == 0 }
        #expect(exists(files.path(values[0])) == (overwritten == 1))
        try expectModel()
    }
}
