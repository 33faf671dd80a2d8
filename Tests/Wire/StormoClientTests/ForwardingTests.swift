import NIOCore
import NIOPosix
import Synchronization
import TestKit
import Testing
import Wire
import WireTransport

@testable import StormoClient

/// A client that reaches n2 but not n1, which is the primary of the topic `t`.
@Suite struct ForwardingTests {
    private let record = Record(key: nil, value: [7], timestampMs: 1)

    /// `body` also gets n1's connection to n2, by which n2 knows where n1 is.
    private func withCut(_ body: (FakeCluster, StormoClient, Connection) async throws -> Void) async throws {
        let cluster = try await FakeCluster.start(2)
        let (one, two) = (cluster.nodes[0], cluster.nodes[1])
        let closed = FakeNode(id: one.id, store: cluster.store)
        try await closed.listen()
        await closed.stop()
        cluster.store.makeTopic("t", partitions: 1)
        cluster.store.state.withLock { $0.topics["t"]?.partitions[0].primary = one.id }
        cluster.setRing(epoch: 1, [closed, two])
        let configuration = TransportConfiguration(
            clusterName: "test", credentials: Credentials(secret: Array("secret".utf8)),
            identity: PeerIdentity(role: .node, id: one.id, name: one.name, incarnation: 1, address: one.address))
        let link = try await Connector.connect(
            to: two.address, purpose: .bulk, configuration: configuration, delegate: one,
            eventLoop: MultiThreadedEventLoopGroup.singleton.next()
        ).get()
        try await withRunningClient(seeds: [two.address]) { client, _ in
            try await client.waitUntilReady(timeoutMs: 20_000)
            try await body(cluster, client, link)
        }
        await cluster.stop()
    }

    @Test func publishesAndFetchesGoThroughAnotherNode() async throws {
        try await withCut { _, client, _ in
            for offset in 0..<3 as Range<Offset> {
                let places = try await client.publish("t", [record])
                #expect(places == [RecordPosition(partition: 0, offset: offset)])
            }
            #expect(try await client.fetch("t", partition: 0, offset: 1).records.map(\.record) == [record, record])
            #expect(try await client.find("t", partition: 0, .latest).offset == 3)
            #expect(try await client.topic("t")?.records == 3)
            #expect(client.statistic("client_forwarded_total") >= 6)
        }
    }

    @Test func aBatchWhoseAnswerIsLostBetweenTheNodesIsStoredOnce() async throws {
        try await withCut { cluster, client, _ in
            let produces = Mutex(0)
            cluster.nodes[0].script { message in
                guard case .produce = message else { return nil }
                return produces.withLock { count in
                    count += 1
                    return count == 1 ? .doAndDrop : nil
                }
            }
            let places = try await client.publish("t", [record])
            #expect(places == [RecordPosition(partition: 0, offset: 0)])
            #expect(try await client.find("t", partition: 0, .latest).offset == 1)
            #expect(client.statistic("client_publish_retries_total") == 1)
        }
    }

    @Test func aPrimaryThatShutsDownDoesNotEndTheConnectionToTheForwarder() async throws {
        try await withCut { cluster, client, _ in
            try await client.publish("t", [record])
            let one = cluster.nodes[0]
            one.script { [refusal = one.refusal(.draining)] _ in .answer(refusal) }
            let error = await failure { () async throws(ClientError) in try await describe(at: one.id, by: client) }
            #expect(error == .unreachable("no connection to 'n1', and draining by n1"))
            #expect(await client.answeringNodes() == [cluster.nodes[1].id])
        }
    }

    @Test func aNodeThatNobodyReachesIsReportedAsUnreachable() async throws {
        try await withCut { cluster, client, link in
            try await link.eventLoop.submit { link.close(.local("the test cuts it")) }.get()
            await eventually("n2 has lost n1 too") {
                await failure { () async throws(ClientError) in try await describe(at: NodeID(1), by: client) }
                    == .unreachable("no connection to 'n1', and 'n2' has no connection to it either")
            }
        }
    }

    @Test func onlyRequestsAboutPartitionsAreForwarded() async throws {
        try await withCut { cluster, client, _ in
            let request = Message.forward(Forward(.statsRequest, to: NodeID(1)))
            let error = await failure { () async throws(ClientError) in
                try await client.router.send(request, to: .anyNode, safety: .repeatable)
            }
            #expect(error?.description.contains("type of the forwarded request") == true)
            #expect(cluster.nodes[0].received.isEmpty)
        }
    }

    private func describe(at node: NodeID, by client: StormoClient) async throws(ClientError) -> Message {
        try await client.router.send(
            .describeTopics(DescribeTopics(name: "t")), to: .primary(node), safety: .repeatable)
    }
}
