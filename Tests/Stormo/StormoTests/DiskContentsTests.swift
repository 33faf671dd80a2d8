import Testing
import Wire

@testable import Diagnosis

@Suite struct DiskContentsTests {
    @Test func `the three largest topics are named`() {
        let topics = [("a", 1), ("b", 4), ("c", 3), ("d", 2)].map { (name: String, mebibytes: UInt64) in
            let extent = LogExtent(firstOffset: 0, highWatermark: 1, bytes: mebibytes << 20)
            let partition = PartitionInfo(
                index: 0, epoch: 1, primary: NodeID(1), replicas: [NodeID(1)], inSync: [NodeID(1)], extent: extent)
            return TopicInfo(name: name, id: TopicID(1), configuration: .init(partitions: 1), partitions: [partition])
        }
        let statistics = NodeStatistics(items: [.init(name: "storage_log_bytes", value: 10 << 20)])
        let clause = DiskContents(statistics, topics: topics).clause
        #expect(clause.contains(/largest topics: b \(4[^)]*\), c \([^)]*\), d \([^)]*\)$/), "\(clause)")
    }

    @Test func `the largest share comes first, with its command`() {
        let contents = DiskContents(
            NodeStatistics(items: [
                .init(name: "storage_log_bytes", value: 2 << 20), Statistic.bytes(of: .timers).item(40 << 20),
                Statistic.bytes(of: .outcomes).item(100), Statistic.outcomeBudgetUsed.item(49),
            ]))
        #expect(
            contents.clause.wholeMatch(of: /; it holds 40\S* MiB of delayed records and schedules, 2\S* MiB of topics/)
                != nil)
        #expect(contents.remedy.contains("topic cancel TOPIC --all"))
        #expect(contents.outcomeProblem(of: "n1") == nil)
    }

    @Test func `uncounted system keys are not shown as empty`() {
        let contents = DiskContents(NodeStatistics(items: [.init(name: "storage_log_bytes", value: 1)]))
        #expect(contents.clause.hasSuffix("system keys of unknown size"))
    }

    @Test func `a budget that refuses is a problem`() {
        let statistics = NodeStatistics(items: [
            Statistic.outcomeBudgetUsed.item(50)
        ])
        #expect(DiskContents(statistics).outcomeProblem(of: "n1")?.fix.contains("forget-outcomes") == true)
    }
}
