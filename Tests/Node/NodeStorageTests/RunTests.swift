import Glibc
import NodeCore
import Synchronization
import Testing
import Wire

@testable import NodeStorage

/// What sorted runs write, keep and free, and what their damage does.
@Suite(.timeLimit(.minutes(4))) struct RunTests {
    private let directory = TemporaryDirectory()

    private func open(_ configure: (inout StorageConfiguration) -> Void = { _ in }) throws -> TestEngine {
        try TestEngine(directory) {
            ($0.rangeBytes, $0.journalSegmentBytes, $0.cacheItemsMax) = (32 << 10, 4 << 20, 0)
            configure(&$0)
        }
    }

    private func key(_ number: Int) -> Key { Key("k\(10_000 + number)") }

    private func value(_ number: Int, _ round: Int, bytes: Int = 200) -> RegisterState {
        state(UInt64(round + 1), noise(bytes, seed: UInt64(number * 1_000 + round)))
    }

    private func flush(_ numbers: some Sequence<Int>, round: Int, bytes: Int = 200, _ test: TestEngine) {
        for number in numbers { test.apply(.register(key(number), value(number, round, bytes: bytes))) }
        test.drain()
    }

    private func paths(_ suffix: String) throws -> [String] {
        try PosixDirectory.names(directory.path + "/runs").filter { $0.hasSuffix(suffix) }
            .map { directory.path + "/runs/" + $0 }
    }

    private func diskBytes() -> Int {
        ((try? paths(".run") + paths(".values")) ?? []).reduce(0) { sum, path in
            var status = stat()
            return stat(path, &status) == 0 ? sum + status.st_blocks * 512 : sum
        }
    }

    @Test func `a row has the bytes of its format`() throws {
        var state = tombstone(0x0102)
        state.promised = Ballot(time: HybridTime(.max), node: NodeID(6))
        var rows = MemtableRows()
        rows.store(state, of: Key("a"), at: 0)
        let fields: [[UInt8]] = [
            [2], [2, 1, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0], [8, 253, 254, 255, 255, 255, 255, 255, 255, 1, 1],
            [0, 0], [1, 1, 3, 0], [1, 99],
        ]
        let (bytes, decoded) = (rows.withRow(0) { row, _ in Array(row.state) }, rows.state(0))
        #expect(bytes == fields.flatMap(\.self) && decoded == state)
    }

    @Test func `ranges split, stay untouched without writes, and vanish with their keys`() throws {
        let test = try open()
        flush(0..<3_000, round: 0, test)
        test.until { test.engine.flushedKeys.trees.keys.ranges.count > 10 }
        let last = test.engine.flushedKeys.trees.keys.ranges.last?.runs.map(\.extent)
        for round in 1...40 {
            flush(stride(from: round, to: 1_000, by: 40), round: round, test)
            #expect(test.engine.statistics[storage: "range_runs_max"] <= MergePolicy.runsPerRangeMax)
        }
        #expect(test.engine.flushedKeys.trees.keys.ranges.last?.runs.map(\.extent) == last)
        test.apply(.register(key(0), tombstone(99)))
        for number in 1..<3_000 { test.apply(.forget(key(number))) }
        test.compact()
        #expect(test.engine.statistics[storage: "ranges"] == 2 && diskBytes() <= 16 << 10)
        #expect(try test.engine.register(key(0)) == tombstone(99))
    }

    @Test(arguments: [true, false]) func `overwritten large values are freed`(hasHoles: Bool) throws {
        let disk = try CrashingFileSystem(directory)
        defer { disk.unmount() }
        disk.faults.withLock { $0.hasHoles = hasHoles }
        let test = try open()
        let bytes = 64 << 10
        // Each file keeps one value for good.
        for round in 0..<20 { flush(round..<20, round: round, bytes: bytes, test) }
        test.until { diskBytes() < 2 * 20 * bytes }
        for number in 0..<20 { #expect(try test.engine.register(key(number)) == value(number, number, bytes: bytes)) }
        if hasHoles { #expect(test.engine.statistics[storage: "merge_bytes_total"] < 4 * bytes) }
    }

    @Test func `filters and indexes stay within their memory`() throws {
        for _ in 0..<2 {
            let test = try open { $0.keyFilterBytesMax = 1_000 }
            if try test.keys().isEmpty { flush(0..<3_000, round: 0, test) }
            test.compact()
            #expect(test.engine.statistics[storage: "key_filter_bytes"] <= 1_000)
            for number in 0..<3_000 { #expect(try test.engine.register(key(number)) == value(number, 0)) }
            try test.engine.close()
        }
    }

    @Test func `a damaged large value is its key's alone, and digests do not read it`() throws {
        let test = try open()
        flush(0..<2, round: 0, bytes: 20_000, test)
        try flip(try #require(try paths(".values").first), at: 100)
        let error = #expect(throws: StoreError.self) { try test.engine.register(key(0)) }
        guard case .corrupt(_, key(0))? = error else { throw try #require(error) }
        #expect(try test.engine.register(key(1)) == value(1, 0, bytes: 20_000) && test.engine.damage == nil)
        let digests = try test.engine.registers(RegisterQuery(.tokens(.all, after: nil), limit: 9, omitsValues: true))
        #expect(digests.items.map(\.state) == [state(1, ""), state(1, "")])
        flush([0], round: 1, test)
        test.compact()
        #expect(try test.keys().count == 2)
    }

    @Test func `a damaged block never shows an older version, not even offline`() throws {
        var test = try open { $0.rangeBytes = 1 << 20 }
        flush(0..<1_000, round: 0, test)
        flush([100, 900], round: 1, test)
        let newest = try #require(test.engine.flushedKeys.trees.keys.ranges[0].runs.last).extent
        try flip(test.engine.flushedKeys.files.path(newest.file), at: newest.position + 50)
        #expect(throws: StoreError.self) { try test.engine.register(key(100)) }
        #expect(throws: StoreError.self) { try test.keys() }
        #expect(test.engine.hasDamagedRanges && test.engine.damage == nil)
        try test.engine.close()
        test = try open { $0.isOffline = true }
        let salvaged = try test.keys()
        #expect(salvaged.count > 990 && !salvaged.contains("k10100") && !salvaged.contains("k10900"))
        #expect(test.engine.damage?.contains(".run") == true)
        try test.engine.close()
        try TestEngine(directory, salvage: true).engine.close()
        #expect(exists("\(directory.path)/damaged-1/runs/\(newest.file).run"))
    }

    @Test func `a scrub finds a flipped bit anywhere in a run`() throws {
        var test = try open()
        flush(0..<100, round: 0, test)
        try test.engine.close()
        // Nothing is repaired offline, so the same run can be damaged again and again.
        test = try open { $0.isOffline = true }
        for kind in TreeKind.allCases {
            let run = test.engine.flushedKeys.trees[kind].ranges[0].runs[0]
            let path = test.engine.flushedKeys.files.path(run.extent.file)
            var query = RegisterQuery(
                kind == .keys ? .keys(prefix: [], after: [], isDescending: false) : .tokens(.all, after: nil),
                limit: 999)
            query.isScrub = true
            for offset in Array(stride(from: 0, to: run.extent.bytes, by: 97)) + run.indexPlace + [run.extent.bytes - 1]
            {
                try flip(path, at: run.extent.position + offset)
                _ = try test.engine.registers(query)
                #expect(test.engine.hasDamagedRanges, "\(kind) at \(offset)")
                _ = test.engine.flushedKeys.files.damagedRuns.retain(in: RunTrees())
                try flip(path, at: run.extent.position + offset)
            }
            #expect(try test.engine.registers(query).items.count == 100 && !test.engine.hasDamagedRanges)
        }
    }

    @Test func `logs are flushed while a flush of keys is stuck`() throws {
        let disk = try CrashingFileSystem(directory)
        defer { disk.unmount() }
        var test = try TestEngine(directory) { $0.memtableBytesMax = 64 << 10 }
        disk.faults.withLock { $0.brokenSuffix = ".run" }
        for number in 0..<400 { test.apply(.register(key(number), value(number, 0))) }
        test.apply(.log(partition, facts()))
        var next = try batch(0, 1, bytes: 70_000)
        for offset in 0..<Offset(9) {
            next.baseOffset = offset
            test.apply(.append(partition, [next]))
            // The later batches find too many segments pinned.
            guard offset < 3 else { continue }
            test.until { test.engine.statistics[storage: "log_recent_bytes"] == 0 }
            #expect(test.engine.logBacklogBytes == 0 && test.engine.backlogBytes > 0)
        }
        disk.faults.withLock { $0.brokenSuffix = nil }
        test.settle()
        try test.engine.close()
        test = try open()
        #expect(try test.keys().count == 400 && test.offsets(from: 0) == Array(0..<9))
    }

    @Test func `a compaction is given up when its flush fails`() throws {
        let disk = try CrashingFileSystem(directory)
        defer { disk.unmount() }
        let test = try open()
        disk.faults.withLock { $0.brokenSuffix = ".run" }
        test.apply(.register(key(0), value(0, 0)))
        test.compact()
        #expect(test.engine.statistics[storage: "merge_failures_total"] == 1)
    }
}
