import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// Reads on the reader threads, and what may change between a miss and its return.
@Suite(.timeLimit(.minutes(4))) struct LoadTests {
    private let directory = TemporaryDirectory()

    private func keys(limit: Int) -> RegisterQuery {
        RegisterQuery(.keys(prefix: [], after: [], isDescending: false), limit: limit)
    }

    private func name(_ number: Int) -> String { "k\(10_000 + number)" }

    /// An engine whose keys and batches are on disk only.
    private func coldEngine(keys: Int = 1, batches: Int = 0) throws -> TestEngine {
        let test = try TestEngine(directory)
        for number in 0..<keys { test.apply(.register(Key(name(number)), state(1, "old"))) }
        test.apply(.log(partition, facts()))
        for number in 0..<batches { test.apply(.append(partition, [try batch(Offset(number) * 2, 2)])) }
        test.drain()
        return test
    }

    /// Starts a load and returns when a reader has made it. It is not delivered yet.
    private func finishLoad(_ test: TestEngine, _ read: StoreRead) {
        test.engine.load(LoadID(1), [read])
        test.engine.submitLoads()
        test.until {
            test.engine.loader.collectFinished()
            return test.engine.loader.hasFinishedLoads
        }
    }

    /// Runs `body` when the load is delivered, and expects that nothing blocks.
    private func deliver<T>(_ test: TestEngine, _ body: () throws -> T) throws -> T {
        var result: Result<T, any Error>?
        let blockingReads = test.engine.loader.blockingReads
        test.until {
            test.engine.deliverLoads { _ in result = Result(catching: body) }
            test.engine.submitLoads()
            return result != nil
        }
        #expect(test.engine.loader.blockingReads == blockingReads)
        return try #require(result).get()
    }

    @Test func `a pin shows its moment after flushes and merges, and its space is freed with it`() throws {
        let test = try coldEngine(keys: 100)
        for number in 0..<40 { test.apply(.forget(Key(name(number)))) }
        for number in 90..<110 { test.apply(.register(Key(name(number)), state(2, "unflushed"))) }
        test.engine.pinRegisters(1)
        let isFreed = { [weak runs = test.engine.flushedKeys] in runs == nil }
        for round: UInt64 in 3..<20 {
            for number in 0..<120 { test.apply(.register(Key(name(number)), state(round, "later"))) }
            test.drain()
        }
        var (query, found) = (keys(limit: 7), RegisterPage(items: [], hasMore: true))
        query.pin = 1
        while found.hasMore {
            #expect(!test.engine.isInMemory(.registers(query)))
            finishLoad(test, .registers(query))
            let page = try deliver(test) { try test.engine.registers(query) }
            found = RegisterPage(items: found.items + page.items, hasMore: page.hasMore)
            query.walk = query.walk.resumed(after: try #require(page.items.last).key)
        }
        #expect(found.items.map(\.key) == (40..<110).map { Key(name($0)) })
        #expect(found.items.map(\.state) == (40..<110).map { $0 < 90 ? state(1, "old") : state(2, "unflushed") })
        test.engine.unpinRegisters(1)
        test.until(isFreed)
        #expect(throws: StoreError.self) { try test.engine.registers(query) }
    }

    @Test func `a loaded register stays in the cache`()
        throws
    {
        let test = try coldEngine()
        let (present, absent) = (StoreRead.register(Key(name(0))), StoreRead.register(Key("absent")))
        #expect(!test.engine.isInMemory(present))
        test.engine.load(LoadID(1), [present, absent])
        test.engine.submitLoads()
        try deliver(test) {
            #expect(test.engine.isInMemory(present) && test.engine.isInMemory(absent))
            let values = try [test.value(name(0)), test.value("absent")]
            #expect(values == ["old", nil])
        }
        #expect(test.engine.isInMemory(present) && test.engine.loader.results.isEmpty)
    }

    @Test func `a write that is flushed while a load is under way is not lost to the load`() throws {
        let test = try coldEngine()
        finishLoad(test, .register(Key(name(0))))
        test.apply(.register(Key(name(0)), state(2, "new")))
        test.engine.flush()
        test.until { test.engine.loader.isHoldingEvents || !test.engine.isFlushing }
        #expect(try deliver(test) { try test.value(name(0)) } == "new")
        test.until { !test.engine.isFlushing }
        #expect(try test.value(name(0)) == "new")
    }

    @Test func `a loaded page shows the changes that were made meanwhile`() throws {
        let test = try coldEngine(keys: 10)
        finishLoad(test, .registers(keys(limit: 3)))
        test.apply(.forget(Key(name(1))), .register(Key("a"), state(2, "new")), .register(Key("z"), state(2, "new")))
        // The rows end after the fourth key, and nothing is known of those between it and "z".
        let page = try deliver(test) { try test.engine.registers(keys(limit: 100)) }
        #expect(page.items.map(\.key.description) == ["a", name(0), name(2), name(3)] && page.hasMore)
    }

    @Test func `a load goes on past rows that memtables have deleted`() throws {
        let test = try coldEngine(keys: 1_500)
        for number in 0..<1_499 { test.apply(.forget(Key(name(number)))) }
        finishLoad(test, .registers(keys(limit: 1)))
        let page = try deliver(test) { try test.engine.registers(keys(limit: 1)) }
        #expect(page.items.map(\.key.description) == [name(1_499)] && !page.hasMore)
    }

    @Test(arguments: [1, 7, 1_000]) func `loaded pages add up to the whole walk`(limit: Int) throws {
        let test = try coldEngine(keys: 60)
        for number in stride(from: 0, to: 90, by: 3) {
            let key = Key(name(number))
            test.apply(number % 2 == 0 ? .forget(key) : .register(key, state(2, "new")))
        }
        let expected = (0..<90).filter { $0 % 6 != 0 && ($0 < 60 || $0 % 3 == 0) }.map { Key(name($0)) }
        let walks: [(RegisterQuery.Walk, [Key])] = [
            (.keys(prefix: [], after: [], isDescending: false), expected),
            (.keys(prefix: [], after: [], isDescending: true), expected.reversed()),
            (
                .tokens(.all, after: nil),
                expected.sorted { TokenRange.all.distance(to: $0.token) < TokenRange.all.distance(to: $1.token) }
            ),
        ]
        for (walk, expected) in walks {
            var found: [Key] = []
            var hasMore = true
            while hasMore {
                let query = RegisterQuery(found.last.map(walk.resumed) ?? walk, limit: limit)
                finishLoad(test, .registers(query))
                let page = try deliver(test) { try test.engine.registers(query) }
                found += page.items.map(\.key)
                hasMore = page.hasMore
            }
            #expect(found == expected)
        }
    }

    @Test func `batches that were cut while they were loaded are not served`() throws {
        let test = try coldEngine(batches: 4)
        finishLoad(test, .batches(partition, from: 0, limit: 8, bytesMax: 1 << 20))
        test.apply(.truncate(partition, from: 4), .append(partition, [try batch(4, 3, epoch: 2)]))
        let batches = try deliver(test) { try test.engine.batches(partition, from: 0, limit: 8, bytesMax: 1 << 20) }
        #expect(batches.map(\.endOffset) == [2, 4, 7] && batches.map(\.epoch) == [1, 1, 2])
    }

    @Test func `batches of a log that was replaced while they were loaded are not served`() throws {
        let test = try coldEngine(batches: 2)
        finishLoad(test, .batches(partition, from: 0, limit: 4, bytesMax: 1 << 20))
        test.apply(.renew(partition, facts(10)), .append(partition, [try batch(0, 4, epoch: 2)]))
        let batches = try deliver(test) { try test.engine.batches(partition, from: 0, limit: 4, bytesMax: 1 << 20) }
        #expect(batches.map(\.epoch) == [2])
    }

    @Test func `searches and sizes of a log are loaded`() throws {
        let test = try coldEngine(batches: 4)
        test.apply(.append(partition, [try batch(8, 2)]))
        let size = try (0..<5).reduce(0) { $0 + UInt64(try batch($1 * 2, 2).encodedCount) }
        #expect(test.engine.isInMemory(.find(.holding(9), partition, limit: 10)))
        test.engine.load(LoadID(1), [.find(.holding(3), partition, limit: 10), .bytes(partition, from: 0, limit: 10)])
        test.engine.submitLoads()
        try deliver(test) {
            let mark = try test.engine.find(.holding(3), in: partition, limit: 10)
            let bytes = try test.engine.bytes(of: partition, from: 0, limit: 10)
            #expect(mark?.base == 2 && bytes == size)
        }
    }

    @Test func `many loads all return`() throws {
        let test = try coldEngine(keys: 1_000)
        for number in 0..<1_000 {
            let page = RegisterQuery(.tokens(.all, after: Key(name(number))), limit: 1)
            test.engine.load(
                LoadID(UInt64(number)), [number % 10 == 0 ? .registers(page) : .register(Key(name(number)))])
        }
        test.engine.submitLoads()
        var delivered: [UInt64] = []
        test.until {
            test.engine.deliverLoads { delivered.append($0.rawValue) }
            return delivered.count >= 1_000
        }
        #expect(delivered.sorted() == Array(0..<1_000))
    }
}
