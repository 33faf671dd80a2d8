import NodeCore
import Testing
import Wire

@testable import NodeStorage

/// What a node knows about stored keys without reading them.
@Suite(.timeLimit(.minutes(2))) struct StoredKeysTests {
    @Test func `a full filter has every key and few others, also of one range of the ring`() {
        var numbers = Numbers(5)
        let tokens = (0..<20_000).map { _ in numbers.next() >> 4 }
        let filter = KeyFilter(tokens: tokens)
        #expect(filter.bytes == 30_008 && tokens.allSatisfy(filter.mayContain))
        #expect((0..<20_000).count { _ in filter.mayContain(numbers.next() >> 4) } < 300)
    }

    @Test func `no stored key is missed, and absent ones need no read from the start on`() throws {
        let directory = TemporaryDirectory()
        var test = try TestEngine(directory)
        let keys = (0..<9_000).map { Key("k\($0)") }
        for key in keys {
            test.apply(.register(key, state(1, "v")))
            if key.token % 500 == 0 { test.settle() }
        }
        test.drain()
        for _ in 0..<2 {
            #expect(keys.allSatisfy(test.engine.flushedKeys.mayContain))
            #expect((0..<1_000).count { test.engine.isInMemory(Key("absent \($0)")) } > 900)
            try test.engine.close()
            test = try TestEngine(directory)
        }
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
