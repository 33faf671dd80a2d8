import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// The number of keys is exact: it can be compared between replicas, and with what a scan shows.
@Suite(.timeLimit(.minutes(2))) struct KeyCountTests {
    private static let bounds: @Sendable (inout StorageConfiguration) -> Void = {
        $0.memtableBytesMax = 64 << 10
        $0.journalSegmentBytes = 64 << 10
        $0.journalFirstSegmentBytes = 64 << 10
    }

    private func listed(_ engine: TestEngine) throws -> UInt64 {
        let items = try engine.engine.scan(prefix: [], after: [], limit: .max, bytesMax: .max).items
        return UInt64(items.count { !$0.key.isSystem && $0.accepted.cell.content != .tombstone })
    }

    @Test func `keys count once, whatever else is written`() throws {
        let directory = TemporaryDirectory()
        var test = try TestEngine(directory, Self.bounds)
        #expect(test.counted("keys") == 0)
        var numbers = Numbers(7)
        for round in 0..<4 {
            for number in 0..<600 {
                let key = Key("k\(Int.random(in: 0..<300, using: &numbers))")
                let time = UInt64(round * 1_000 + number + 1)
                // Some read first, as replicas do, and others do not.
                if number % 3 == 0 { _ = try test.engine.register(key) }
                switch Int.random(in: 0..<10, using: &numbers) {
                case 0: test.apply(.forget(key))
                case 1...2: test.apply(.register(key, tombstone(time)))
                case 3: test.apply(.register(key, RegisterState(promised: ballot(time), accepted: nil)))
                case 4: test.apply(.register(own("hint/\(number)"), state(time, "for another")))
                case 5: test.apply(.forget(own("hint/\(number - 1)")))
                case 6: test.apply(.register(.system("lock/\(number)"), state(time, "held")))
                default: test.apply(.register(key, state(time, String(repeating: "v", count: 40))))
                }
                if number % 50 == 0 { test.engine.commit() }
            }
            // Keys that were overwritten unread are looked up in the background.
            let expected = try listed(test)
            test.until {
                test.engine.maintain(nowMs: 0)
                return test.engine.statistics[storage: "keys"] == expected
            }
            test.settle()
            // What the journal has is counted again after a start, as soon as it is in the database.
            try test.engine.close()
            test = try TestEngine(directory, Self.bounds)
            test.until { !test.engine.isFlushing }
            #expect(test.counted("keys") == expected, "after start \(round)")
        }
        test.drain()
        #expect(test.counted("keys") == (try listed(test)))
        try test.engine.close()
    }

    @Test func `a value over a tombstone that was not read is counted without a flush`() throws {
        let directory = TemporaryDirectory()
        let test = try TestEngine(directory)
        let keys = (0..<100).map { Key("k\($0)") }
        for (number, key) in keys.enumerated() {
            test.apply(.register(key, number < 60 ? tombstone(2) : state(2, String(repeating: "v", count: number))))
        }
        test.drain()
        for key in keys + [Key("new")] { test.apply(.register(key, state(3, ""))) }
        #expect(test.engine.valueCount == 41)
        test.until {
            test.engine.maintain(nowMs: 0)
            return test.engine.valueCount == 101
        }
        #expect(test.engine.statistics[storage: "flushes_total"] == 1)
        test.drain()
        #expect(test.counted("keys") == 101)
        try test.engine.close()
    }

    @Test func `after a start the number is unknown, and not too low`() throws {
        let directory = TemporaryDirectory()
        var test = try TestEngine(directory)
        for number in 0..<100 { test.apply(.register(Key("k\(number)"), state(UInt64(number + 1), "v"))) }
        try test.engine.close()
        test = try TestEngine(directory)
        // Nothing is taken over from the background before the first commit.
        #expect(test.engine.valueCount == nil)
        #expect(!test.engine.statistics.items.contains { $0.name == "storage_keys" })
        test.until { !test.engine.isFlushing }
        #expect(test.engine.valueCount == 100)
        try test.engine.close()
    }
}
