import Synchronization
import TestKit
import Testing
import Wire

@testable import StormoClient

/// Seeds that lead to two clusters of one name and secret.
@Suite struct SeedCheckTests {
    @Test func aSeedThatDoesNotAnswerIsAwaitedForALimitedTime() {
        let id = ClusterID(high: 1, low: 1)
        var check = SeedCheck()
        check.record(id, at: "a:1", nowMs: 1_000)
        check.record(.none, at: "b:1", nowMs: 1_100)
        check.decide(isAwaitingSeeds: true, nowMs: 1_499)
        #expect(check.verdict == .wait && check.clusterID == .none)
        check.decide(isAwaitingSeeds: true, nowMs: 1_500)
        #expect(check.verdict == .passed && check.clusterID == id)
    }

    @Test func seedsOfTwoClustersAreRefusedUntilTheStrayNodeIsEmpty() async throws {
        let right = try await FakeCluster.start(2)
        let stray = try await FakeCluster.start(1, id: 2)
        let strayNode = stray.nodes[0]
        try await withRunningClient(seeds: [strayNode.address] + right.nodes.map(\.address)) { client, log in
            await eventually("all seeds have answered") { client.statistic("client_connects_total") == 3 }
            let error = await failure { () async throws(ClientError) in
                try await client.waitUntilReady(timeoutMs: 20_000)
            }
            guard case .refused(.wrongCluster, let text)? = error else {
                return #expect(Bool(false), "\(String(describing: error))")
            }
            #expect(text.contains("\(strayNode.address) (cluster id \(stray.id))"))
            #expect(text.contains(right.nodes.map(\.address).sorted().joined(separator: ", ")))
            #expect(log.all.contains(text))

            // A cluster that is down must not lose the client to the other one.
            await right.stop()
            await eventually("the loss is noticed") { log.all.count { $0.contains("ended") } == 2 }
            #expect(await failure { () async throws(ClientError) in try await client.topics() } == error)
            #expect(await failure { () async throws(ClientError) in try await client.put(Key("k"), [1]) } == error)

            for node in right.nodes { try await node.listen() }
            await strayNode.stop()
            stray.store.state.withLock { $0.ring = nil }
            try await strayNode.listen()
            await eventually("the client is ready") { client.cluster?.ring?.clusterID == right.id }
            #expect(strayNode.received.isEmpty)
        }
        await right.stop()
        await stray.stop()
    }

    @Test(arguments: [true, false])
    func aRunningClientStaysWithItsCluster(isConnectedBeforeBootstrap: Bool) async throws {
        let right = try await FakeCluster.start(1)
        let stray = try await FakeCluster.start(2, id: 2)
        let strayNode = stray.nodes[1]
        stray.store.state.withLock { $0.ring = nil }
        if !isConnectedBeforeBootstrap { await strayNode.stop() }
        try await withRunningClient(seeds: [strayNode.address, right.nodes[0].address]) { client, log in
            try await client.waitUntilReady(timeoutMs: 20_000)
            for index in 0..<4 { try await client.publish("t\(index)", [Record(key: nil, value: [], timestampMs: 1)]) }
            stray.setRing(epoch: 9, [strayNode])
            if !isConnectedBeforeBootstrap { try await strayNode.listen() }
            await eventually("the stray node is reported") {
                log.all.contains {
                    $0.hasPrefix("\(strayNode.address) belongs to another cluster")
                        && $0.contains(right.nodes[0].address)
                }
            }
            try await client.put(Key("k"), [1])
            #expect(client.cluster?.ring?.clusterID == right.id && strayNode.received.isEmpty)
        }
        await right.stop()
        await stray.stop()
    }
}
