import NIOCore
import Synchronization
import TestKit
import Testing
import Wire

@testable import StormoClient

/// What the client does when some nodes or some keys have no quorum.
@Suite struct PartialOutageTests {
    private static let key = SystemKeys.gateway.key("accounts")

    /// Makes all nodes refuse the quorum reads of the keys that pass a test. With `survivor`, one replica of each still answers.
    private func lose(in cluster: FakeCluster, survivor: Bool = true, _ isLost: @escaping @Sendable (Key) -> Bool) {
        for node in cluster.nodes {
            node.script { [refusal = node.refusal(.noQuorum)] message in
                guard case .readRequest(let read) = message, isLost(read.key), read.consistency != .one || !survivor
                else { return nil }
                return .answer(refusal)
            }
        }
    }

    @Test func `a write without a quorum tries each replica once`() async throws {
        let cluster = try await FakeCluster.start(5)
        let replicas = try #require(cluster.ring).replicas(of: Key("a").token).compactMap(cluster.node)
        func refuse(at node: FakeNode) {
            node.script { [refusal = node.refusal(.noQuorum)] in $0.type == .writeRequest ? .answer(refusal) : nil }
        }
        try await cluster.withClient { client in
            while await client.answeringNodes().count < 5 { await Task.yield() }
            replicas.dropLast().forEach(refuse)
            try await client.put(Key("a"), [1])
            replicas.forEach(refuse)
            for node in cluster.nodes { node.forgetReceived() }
            await #expect(throws: ClientError.self) { try await client.put(Key("a"), [2]) }
            #expect(cluster.nodes.flatMap(\.received).count { $0.type == .writeRequest } == 3)
        }
        await cluster.stop()
    }

    @Test func `a read of a lost key ends after one round while half of the ring is dead`() async throws {
        let cluster = try await FakeCluster.start(6)
        let ring = try #require(cluster.ring)
        let members = ring.members.map { member in
            MemberInfo(
                identity: PeerIdentity(
                    role: .node, id: member.id, name: member.name, incarnation: 1, address: member.address),
                state: member.id > NodeID(3) ? .dead : .alive)
        }
        for member in ring.members {
            let node = try #require(cluster.node(member.id))
            let state = ClusterState(name: "test", answeredBy: member.id, ring: ring, members: members)
            node.script { [refusal = node.refusal(.noQuorum)] message in
                if message.type == .readRequest { return .answer(refusal) }
                return message == .clusterRequest ? .answer(.clusterState(state)) : nil
            }
        }
        try await cluster.withClient { client in
            // While only two to four nodes are doubted, the doubts alone end the read.
            let engine = client.router.engine
            try await eventually("every node has answered, and is doubted") {
                try await engine.eventLoop.submit { engine.open.all.count { $0.isDoubted } }.get() == 6
            }
            await #expect(throws: ClientError.self) { try await client.get(Key("a")) }
            #expect(cluster.nodes.flatMap(\.received).count { $0.type == .readRequest } <= ring.members.count)
        }
        await cluster.stop()
    }

    @Test func `a delayed record is postponed only while its key is lost`() throws {
        let publish = Transaction.Publish("t", Record(value: "1"), due: .after(ms: 1_000))
        let delayed = DelayedWrites(of: Transaction(records: Array(repeating: publish, count: 50)), idempotency: nil)
        func keys(_ isLost: @escaping (Key) -> Bool) throws -> [Key] {
            try delayed.writes(nowMs: 5_000, leads: LeadHistory(), pointers: [:], isLost: isLost).map(\.key)
        }
        func isLost(_ key: Key) -> Bool { key.token.isMultiple(of: 4) }
        let (wanted, chosen) = (try keys { _ in false }, try keys(isLost))
        #expect(!chosen.contains(where: isLost))
        #expect(zip(wanted, chosen).allSatisfy { isLost($0) ? $0 < $1 : $0 == $1 })
        #expect(try keys { _ in true } == wanted)
        #expect(try delayed.writes(nowMs: 5_000, leads: LeadHistory(), pointers: [:], isLost: nil).map(\.key) == wanted)
    }

    @Test func `copies stand in for a lost key, unless they may be outdated`() async throws {
        let cluster = try await FakeCluster.start(5)
        try await cluster.withClient({ $0.operationTimeoutMs = 500 }) { client in
            func read() async -> [UInt8]? { try? await CopiedKey(Self.key).value(in: client) }
            try await client.put(Self.key, [1])
            try await CopiedKey(Self.key).updateCopies(in: client)
            func isLost(copies: Int) -> @Sendable (Key) -> Bool {
                { key in
                    key == Self.key || (0..<copies).contains { key == SystemKeys.gateway.key("copy/\($0)/accounts") }
                }
            }
            lose(in: cluster, survivor: false, isLost(copies: 3))
            #expect(await read() == [1])
            lose(in: cluster, isLost(copies: 4))
            #expect(await read() == nil, "a later change may be on the four lost copies alone")
            lose(in: cluster, isLost(copies: 0))
            try await client.put(Self.key, [2])
            #expect(await read() == nil, "a surviving replica has a change that was not copied")
        }
        await cluster.stop()
    }

    @Test func `one replica of a copy proves a constant, but not its absence`() async throws {
        let cluster = try await FakeCluster.start(5)
        try await cluster.withClient({ $0.operationTimeoutMs = 500 }) { client in
            let constant = CopiedKey(Self.key, isConstant: true)
            try await constant.updateCopies(in: client)
            lose(in: cluster) { _ in true }
            await #expect(throws: ClientError.self) { try await constant.value(in: client) }
            lose(in: cluster) { _ in false }
            try await client.put(Self.key, [1])
            try await constant.updateCopies(in: client)
            lose(in: cluster) { _ in true }
            #expect(try await CopiedKey(Self.key, isConstant: true).value(in: client) == [1])
            await #expect(throws: ClientError.self) { try await CopiedKey(Self.key).value(in: client) }
        }
        await cluster.stop()
    }

    @Test func `a stored copy of version 1 is read under its own ring only`() async throws {
        let cluster = try await FakeCluster.start(5)
        try await cluster.withClient({ $0.operationTimeoutMs = 500 }) { client in
            lose(in: cluster, survivor: false) { $0 == Self.key }
            for (epoch, expected) in [(1, [7, 8]), (2, nil)] as [(UInt8, [UInt8]?)] {
                let version: [UInt8] = [5, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0]
                try await client.put(
                    SystemKeys.gateway.key("copy/0/accounts"), [1, epoch, 0, 0, 0] + version + [1, 7, 8])
                let found = try? await CopiedKey(Self.key).value(in: client)
                #expect(found == expected)
            }
        }
        await cluster.stop()
    }

    @Test func `a small ring stores no copies`() async throws {
        let cluster = try await FakeCluster.start(3)
        try await cluster.withClient { try await CopiedKey(Self.key).updateCopies(in: $0) }
        #expect(cluster.store.state.withLock { $0.writes } == 0)
        await cluster.stop()
    }
}
