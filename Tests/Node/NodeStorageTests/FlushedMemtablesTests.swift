import NodeCore
import Testing
import Wire

@testable import NodeStorage

@Suite struct FlushedMemtablesTests {
    private let directory = TemporaryDirectory()

    @Test func `a key that is read after its flush never comes from the disk`() throws {
        let test = try TestEngine(directory)
        test.apply(.register(Key("read"), state(1, "a")), .register(Key("unread"), state(1, "b")))
        test.flush()
        #expect(test.engine.isInMemory(Key("unread")))
        #expect(try test.value("read") == "a")
        test.engine.trimFlushedMemtables(nowMs: StorageCounters.nowMs() + FlushedMemtables.lifetimeMs)
        #expect(try test.value("read") == "a")
        #expect(test.engine.statistics[storage: "blocking_reads_total"] == 0)
        #expect(!test.engine.isInMemory(Key("unread")))
    }

    @Test(arguments: [0, 2_000, 6_000, 1 << 20])
    func `reads see the last write, whichever memtables fit`(cacheBytes: Int) throws {
        let test = try TestEngine(directory) { $0.cacheBytesMax = cacheBytes }
        var (numbers, model) = (Numbers(UInt64(cacheBytes)), [Key: RegisterState]())
        for time in 1...UInt64(12) {
            for _ in 0..<numbers.next() % 20 {
                let key = Key("\(numbers.next() % 40)")
                model[key] = numbers.next() % 4 == 0 ? nil : state(time, "\(time)")
                test.apply(model[key].map { .register(key, $0) } ?? .forget(key))
            }
            test.flush()
            #expect(test.engine.flushedMemtables.bytes <= cacheBytes)
            for _ in 0..<8 {
                let key = Key("\(numbers.next() % 40)")
                #expect(try test.engine.register(key) == model[key] ?? .empty)
            }
        }
    }

    @Test func `new writes take the memory back`() throws {
        let test = try TestEngine(directory) { $0.memtableBytesMax = 64 << 10 }
        test.apply(.register(Key("old"), state(1, noise(60_000, seed: 1))))
        test.flush()
        #expect(test.engine.isInMemory(Key("old")))
        test.apply(.register(Key("new"), state(2, noise(50_000, seed: 2))))
        test.engine.maintain(nowMs: 0)
        #expect(test.engine.flushedMemtables.bytes == 0)
    }
}
