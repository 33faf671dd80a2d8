import Testing
import Wire

@testable import NodeShell

struct RecentDelaysTests {
    /// A node's ticks on virtual time.
    private struct Clocked {
        var latencies = [LatencyHistogram](repeating: LatencyHistogram(), count: RequestKind.allCases.count)
        var inSyncChanges: UInt64 = 0
        var noQuorum: UInt64 = 0
        var nowMs: UInt64 = 0
        private var delays = RecentDelays()

        mutating func run(ms: UInt64) {
            for _ in 0..<ms / 10 {
                nowMs += 10
                guard delays.tick(nowMs: nowMs) else { continue }
                delays.sample(latencies, inSyncChanges: inSyncChanges, noQuorum: noQuorum, nowMs: nowMs) { 6 }
            }
        }

        subscript(_ name: String) -> UInt64? { NodeStatistics(items: delays.items(nowMs: nowMs))["recent_\(name)"] }
    }

    @Test func pausesAreCountedForOneMinute() throws {
        var node = Clocked()
        node.run(ms: 1_000)
        for pauseMs: UInt64 in [390, 100, 390, 390] {
            node.nowMs += pauseMs
            node.run(ms: 600)
        }
        node.run(ms: 20_000)
        #expect(node["pauses"] == 3 && node["paused_ms"] == 1_200)
        #expect((19_000...21_000).contains(try #require(node["pause_age_ms"])))
        node.run(ms: 42_000)
        #expect(node["pauses"] == 0 && node["paused_ms"] == 0 && node["pause_age_ms"] == nil)
    }

    @Test func proposalsWithoutAQuorumAreNotChanges() {
        var node = Clocked()
        for second in 0..<8 {
            node.inSyncChanges += 12
            if second >= 5 { node.noQuorum += 1 }
            node.run(ms: 1_000)
        }
        #expect(node["in_sync_changes"] == 60 && node["in_sync_intervals"] == 5 && node["in_sync_partitions"] == 6)
    }

    @Test func fastReadsDoNotHideSlowPublishes() throws {
        var node = Clocked()
        #expect(node["request_p99_us"] == nil)
        for _ in 0..<7 {
            for _ in 0..<1_000 { node.latencies[RequestKind.get.index].add(us: 200) }
            node.latencies[RequestKind.publish.index].add(us: 4_600_000)
            node.run(ms: 1_000)
        }
        #expect((2_500_000...5_000_000).contains(try #require(node["request_p99_us"])))
        #expect(node["slow_intervals"] == 7)
    }
}
