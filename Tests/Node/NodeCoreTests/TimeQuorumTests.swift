import NodeCore
import Testing
import Wire

/// Nodes that serve together can also restart together.
@Suite struct TimeQuorumTests {
    private static let wallMs: UInt64 = 1_800_000_000_000

    /// Starts some nodes of a ring with three replicas, and returns the time that each has after ten seconds.
    private func start(_ running: [UInt64], zones: String, aheadMs: [UInt64: UInt64] = [:]) -> [NodeTime] {
        let members = zones.enumerated().map { index, zone in
            RingMember(
                id: NodeID(UInt64(index + 1)), name: "n\(index + 1)", address: "", zone: "\(zone)", virtualNodes: 16)
        }
        let ring = Ring(clusterID: ClusterID(high: 1, low: 1), epoch: Epoch(1), replicationFactor: 3, members: members)
        func host(_ id: UInt64, _ nowMs: UInt64) -> HostClocks {
            HostClocks(wallMs: Self.wallMs + nowMs + (aheadMs[id] ?? 0), monotonicMs: nowMs, suspendedMs: 0)
        }
        var clocks = running.map {
            ClusterClock(of: NodeID($0), limits: CoreLimits(), floorMs: 0, isFloorAgreed: true, at: host($0, 0))
        }
        for index in clocks.indices {
            clocks[index].set(members: members.map(\.id), replicaSets: ring.segments.map(\.replicas), nowMs: 0)
        }
        for nowMs in stride(from: UInt64(100), through: 10_000, by: 100) {
            for index in clocks.indices {
                for other in clocks.indices where other != index {
                    let reading = clocks[other].reading(at: host(running[other], nowMs))
                    clocks[index].record(reading, of: NodeID(running[other]), sentMs: nowMs, receivedMs: nowMs)
                }
                clocks[index].review(at: host(running[index], nowMs))
            }
        }
        return clocks.indices.map { clocks[$0].time(atMs: 10_000) }
    }

    @Test(arguments: ["abcc", "abccc"])
    func `two of three zones start without the largest, and take the earlier of their clocks`(zones: String) {
        for time in start([1, 2], zones: zones, aheadMs: [2: 86_400_000]) {
            #expect(time.standing == .agreed && time.wallMs < Self.wallMs + 11_000)
        }
    }

    @Test(arguments: [([1], "abcc"), ([3, 4], "abcc"), ([1, 2], "aaaa")] as [([UInt64], String)])
    func `nodes that are no majority and cannot serve every key set no time`(running: [UInt64], zones: String) {
        #expect(start(running, zones: zones).allSatisfy { $0.standing == .unavailable })
    }

    @Test func `a round trip counts once it has lasted, and one distant peer does not`() {
        var trips = RoundTrips()
        func record(_ seconds: Range<UInt64>, _ milliseconds: [UInt64]) -> UInt64? {
            for second in seconds {
                for (node, ms) in milliseconds.enumerated() {
                    trips.record(ms, of: NodeID(UInt64(node + 1)), receivedMs: second * 1_000 + ms)
                }
            }
            return trips.typicalMs(atMs: seconds.upperBound * 1_000)
        }
        #expect(record(0..<7, [1, 150]) == nil)
        #expect(record(7..<8, [1, 150]) == 1)
        #expect(record(8..<15, [160, 150]) == 1)
        #expect(record(15..<16, [160, 150]) == 150)
        #expect(record(16..<40, []) == nil)
    }
}
