import TestKit
import Testing
import Wire

@testable import StormoClient

/// Which replica a client asks when the nodes stand on several sites.
@Suite struct DistanceTests {
    private let keys = (0..<30).map { Key("key/\($0)") }

    private func withSites(
        roundTripsMs: [Int64], distant: [NodeID], _ body: (FakeCluster, StormoClient) async throws -> Void
    ) async throws {
        let cluster = try await FakeCluster.start(3)
        for (node, ms) in zip(cluster.nodes, roundTripsMs) {
            node.setRoundTrip(ms: ms)
            node.script { $0 == .distantRequest ? .answer(.distantNodes(DistantNodes(nodes: distant))) : nil }
        }
        try await cluster.withClient({ $0.refreshIntervalMs = 20 }) { try await body(cluster, $0) }
        await cluster.stop()
    }

    /// The numbers of the nodes that a call on every key reaches.
    private func asked(in cluster: FakeCluster, by call: (Key) async throws -> Void) async -> [UInt64] {
        for node in cluster.nodes { node.forgetReceived() }
        for key in keys { try? await call(key) }
        return cluster.nodes.filter { $0.received.contains { $0 != .distantRequest } }.map(\.id.rawValue)
    }

    @Test func `between equal sites only reads and claims stay at home`() async throws {
        try await withSites(roundTripsMs: [0, 200, 200], distant: []) { cluster, client in
            await eventually("reads go to the near node") {
                await asked(in: cluster) { _ = try await client.get($0) } == [1]
            }
            let claims = await asked(in: cluster) { try await client.put(SystemKeys.response.key("\($0)"), [1]) }
            #expect(claims == [1])
            #expect(await asked(in: cluster) { try await client.put($0, [1]) } == [1, 2, 3])
        }
    }

    @Test func `a distant node coordinates only when the others fail, also for a client beside it`() async throws {
        try await withSites(roundTripsMs: [0, 200, 200], distant: [NodeID(1)]) { cluster, client in
            await eventually("writes go to the other sites") {
                await asked(in: cluster) { try await client.put($0, [1]) } == [2, 3]
            }
            for node in cluster.nodes.dropFirst() { await node.stop() }
            #expect(await asked(in: cluster) { _ = try await client.get($0) } == [1])
        }
    }

    @Test func `a busy moment or a small difference makes no node far`() {
        var distance = LinkDistance()
        for ms: UInt64 in [90, 80] { distance.record(roundTripMs: ms) }
        #expect(distance.isAboutAsNear(as: 0))
        for ms: UInt64 in [4, 70, 70, 70, 70, 70, 70, 70] { distance.record(roundTripMs: ms) }
        #expect(distance.isAboutAsNear(as: 0))
        distance.record(roundTripMs: 70)
        #expect(!distance.isAboutAsNear(as: 2) && distance.isAboutAsNear(as: 40))
    }
}
