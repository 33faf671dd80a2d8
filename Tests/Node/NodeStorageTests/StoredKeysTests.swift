import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// What a node knows about stored keys without reading them.
@Suite(.timeLimit(.minutes(2))) struct StoredKeysTests {
    @Test func `a full filter has every key and few others, also of one range of the ring`() {
        var numbers = Numbers(5)
        var filter = KeyFilter(expectedKeys: 0, bytesMax: 30_000)
        let tokens = (0..<20_000).map { _ in numbers.next() >> 4 }
        for token in tokens { filter.insert(token) }
        #expect(filter.bytes == 30_000 && !filter.isOverfull)
        #expect(tokens.allSatisfy(filter.mayContain))
        #expect((0..<20_000).count { _ in filter.mayContain(numbers.next() >> 4) } < 300)
        for _ in 0..<1_000 { filter.insert(numbers.next()) }
        #expect(filter.isOverfull)
    }

    @Test func `every key may be stored until the filter is built`() {
        #expect(StoredKeys(databaseIsEmpty: false, bytesMax: 1_024).mayContain(Key("k")))
        let empty = StoredKeys(databaseIsEmpty: true, bytesMax: 1_024)
        #expect(!empty.mayContain(Key("k")) && empty.mayContain(own("hint")))
    }

    @Test func `no stored key is missed across flushes, starts and a build between flushes`() throws {
        let directory = TemporaryDirectory()
        var test = try TestEngine(directory)
        let keys = (0..<9_000).map { Key("k\($0)") }
        for key in keys {
            test.apply(.register(key, state(1, "v")))
            if key.token % 500 == 0 { test.settle() }
        }
        test.drain()
        #expect(keys.allSatisfy(test.engine.mayBeInDatabase) && !test.engine.mayBeInDatabase(Key("absent")))
        try test.engine.close()

        let configuration = StorageConfiguration(directory: directory.path)
        let database = try SQLiteDatabase(path: directory.path + "/state.sqlite", cacheBytes: 1 << 20)
        var writer = try MemtableWriter(database, configuration: configuration, factsFile: .init(facts: [:], use: 0))
        let use = UInt64(try database.number("SELECT value FROM progress WHERE name = 'journal use'") ?? 0)
        let stored = StoredKeys(databaseIsEmpty: false, bytesMax: 1 << 20)
        try stored.build(from: writer)
        #expect(stored.needsBuilding && stored.mayContain(Key("absent")))
        var memtable = Memtable(generation: 1)
        let later = (0..<100).map { Key("later \($0)") }
        for key in later { memtable.update(key, state(2, "v")) }
        memtable.sort()
        _ = try writer.write(memtable, use: use) { () throws(FlushFailure) in }
        stored.insert(memtable)
        try stored.build(from: writer)
        #expect(!stored.needsBuilding && (keys + later).allSatisfy(stored.mayContain))
        #expect(!stored.mayContain(Key("absent")))
        writer.close()

        test = try TestEngine(directory)
        test.until { test.engine.statistics[storage: "key_filter_bytes"] > 0 }
        #expect((keys + later).allSatisfy(test.engine.mayBeInDatabase) && !test.engine.mayBeInDatabase(Key("absent")))
        try test.engine.close()
    }

    @Test func `a ballot exceeds the stored ones only when it is above all that left the active memtable`() throws {
        let directory = TemporaryDirectory()
        let test = try TestEngine(directory)
        let (cold, warm) = (Key("cold"), Key("warm"))
        // A state's promise is one above its time.
        test.apply(.register(cold, state(10, "v")))
        test.engine.flush()
        #expect(!test.engine.exceedsStoredBallots(ballot(11), of: cold))
        test.drain()
        test.apply(.register(warm, state(20, "v")))
        #expect(!test.engine.exceedsStoredBallots(ballot(11), of: cold))
        #expect(test.engine.exceedsStoredBallots(ballot(12), of: cold))
        #expect(!test.engine.exceedsStoredBallots(ballot(21), of: warm))
        #expect(test.engine.exceedsStoredBallots(ballot(22), of: warm))
        try test.engine.close()
    }
}
