import Testing
import Wire

@testable import QueueCore

@Suite struct QueueDropsTests {
    @Test func `version 1 is read and written`() throws {
        let stored = try #require(Hex.bytes("0109010000000114010000000a05e80701"))
        var drops = QueueDrops()
        drops.recordDiscard(atMs: 9)
        drops.record([10..<15], in: 0, as: .purge, atMs: 1_000)
        drops.rewind(0, to: 20)
        #expect(try QueueDrops(stored) == drops && drops.encoded == stored)
    }

    @Test(arguments: UInt64(1)...10) func `many drops stay small, and none is forgotten or gets another cause`(
        seed: UInt64
    ) throws {
        var (random, drops) = (SplitMix64(seed: seed), QueueDrops())
        var causes = [QueueDrops.Cause?](repeating: nil, count: 2_000)
        for step in 0..<300 {
            let first = random.next() % 1_990
            let cause: QueueDrops.Cause = random.next().isMultiple(of: 2) ? .purge : .seek
            let ranges = [first..<first + random.next() % 4, first + 5..<first + 7]
            drops.record(ranges, in: 1, as: cause, atMs: 1)
            for offset in ranges.joined() { causes[Int(offset)] = cause }
            guard step % 100 == 10 else { continue }
            let wrong = causes.indices.filter { offset in
                let found = drops.drop(of: Offset(offset), in: 1)?.cause
                return found != causes[offset] && (found != .unknown || step == 10)
            }
            #expect(wrong.isEmpty && drops.encoded.count < 500)
            #expect(try QueueDrops(drops.encoded) == drops)
        }
    }
}
