import Testing
import Wire

@testable import Stormo

/// What `stormo node compact` concludes from a node's statistics.
@Suite struct CompactionReportTests {
    private func statistics(_ changes: [String: UInt64] = [:]) -> NodeStatistics {
        let idle: [String: UInt64] = [
            "storage_compaction_ranges_left": 0, "storage_run_bytes": 900, "storage_merge_failures_total": 2,
            "process_uptime_ms": 5_000,
        ]
        return NodeStatistics(items: idle.merging(changes) { $1 }.map { .init(name: $0.key, value: $0.value) })
    }

    @Test func `a compaction is pending until no range is left`() {
        var node = CompactionReport.Node(name: "n1")
        node.begin(statistics())
        node.update(statistics(["storage_compaction_ranges_left": 3]))
        #expect(CompactionReport(nodes: [node]).progress == "compacting, key ranges left: 3 on n1")
        node.update(statistics(["storage_run_bytes": 100]))
        #expect(!node.isPending && node.error == nil && node.bytesBefore == 900 && node.bytesAfter == 100)
    }

    @Test(arguments: [("process_uptime_ms", "restarted"), ("storage_merge_failures_total", "a merge failed")])
    func `an abandoned compaction is an error`(_ statistic: String, _ words: String) {
        var node = CompactionReport.Node(name: "n1")
        node.begin(statistics())
        node.update(statistics([statistic: 3]))
        #expect(!node.isPending && node.bytesAfter == nil)
        #expect(CompactionReport(nodes: [node]).lines.last?.contains(words) == true)
    }

    @Test func `an older node cannot compact`() {
        var older = CompactionReport.Node(name: "n1")
        older.begin(NodeStatistics(items: []))
        #expect(older.error?.contains("older version") == true)
    }
}
