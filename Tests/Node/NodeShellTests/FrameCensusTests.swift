import Testing
import Wire

@testable import NodeShell

struct FrameCensusTests {
    @Test func theMostFrequentAreFoundAmongMany() {
        var heavy = FrameCensus.Heavy()
        // Three keys have a tenth of the traffic each, the rest is spread over 50,000.
        var random = SplitMix64(seed: 7)
        for round in 0..<100_000 {
            let name = round % 10 < 3 ? "hot-\(round % 10)" : "cold-\(random.next() % 50_000)"
            heavy.count(Array(name.utf8), bytes: 100)
        }
        let top = heavy.top(3, .key)
        #expect(Set(top.map { String(decoding: $0.name, as: UTF8.self) }) == ["hot-0", "hot-1", "hot-2"])
        for entry in top { #expect((10_000 + entry.error) >= entry.frames && entry.frames >= 10_000) }
    }

    @Test func countsAreExactWhileThereIsRoom() {
        var heavy = FrameCensus.Heavy()
        for number in 1...20 { for _ in 0..<number { heavy.count([UInt8(number)], bytes: 10) } }
        let top = heavy.top(5, .peer)
        #expect(top.map(\.frames) == [20, 19, 18, 17, 16] && top.map(\.bytes).first == 200)
        #expect(top.allSatisfy { $0.error == 0 })
    }
}
