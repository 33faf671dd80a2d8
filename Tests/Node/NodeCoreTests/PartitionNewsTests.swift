import Testing
import Wire

@testable import NodeCore

struct PartitionNewsTests {
    private func add(_ news: inout PartitionNews, _ topic: String, _ index: Int, _ nowMs: UInt64) {
        news.add(.warning, "n3 left the in-sync set of", "\(topic)/\(index)", of: topic, "", nowMs: nowMs)
    }

    @Test func whatHappensToManyPartitionsIsOneLine() {
        var news = PartitionNews()
        for index in 0..<8 { add(&news, "orders", index, 100) }
        add(&news, "meters", 0, 900)
        #expect(news.next(nowMs: 1_800) == nil, "more may come")
        let line = news.next(nowMs: 1_900)
        #expect(line?.text == "n3 left the in-sync set of 9 partitions (orders, meters)" && line?.level == .warning)
        #expect(news.next(nowMs: 100_000) == nil)
    }

    @Test func aLonePartitionIsNamed() {
        var news = PartitionNews()
        add(&news, "orders", 5, 0)
        #expect(news.next(nowMs: 1_000)?.text == "n3 left the in-sync set of partition orders/5")
    }

    @Test func manyTopicsAreCounted() {
        var news = PartitionNews()
        for topic in ["a", "b", "c", "d", "e"] { add(&news, topic, 0, 0) }
        #expect(news.next(nowMs: 1_000)?.text == "n3 left the in-sync set of 5 partitions (a, b, c and 2 other topics)")
    }

    @Test func whatNeverEndsIsWrittenLessAndLessOften() {
        var news = PartitionNews()
        var lines: [(atS: UInt64, text: String)] = []
        // Once a second for a day.
        for second in 0..<86_400 as Range<UInt64> {
            add(&news, "orders", Int(second % 2), second * 1_000)
            if let line = news.next(nowMs: second * 1_000 + 500) { lines.append((second, line.text)) }
        }
        #expect(lines.first?.atS == 10 && lines.count(where: { $0.atS < 3_600 }) == 9)
        #expect((50...60).contains(lines.count))
        #expect(lines.last?.text == "n3 left the in-sync set of 2 partitions (orders), 1800 times")
    }

    @Test func whatHappensAgainMuchLaterIsWrittenAtOnce() {
        var news = PartitionNews()
        for time in [0, 60_000, 600_000] as [UInt64] {
            add(&news, "orders", 5, time)
            #expect(news.next(nowMs: time + 1_000)?.text == "n3 left the in-sync set of partition orders/5")
        }
    }
}
