import NodeCore
import Simulation
import Testing
import Wire

/// Votes that may be lost again are no votes, and a ring that is there is found.
@Suite struct BootstrapTests {
    private func identity(_ id: UInt64) -> PeerIdentity {
        PeerIdentity(role: .node, id: NodeID(id), name: "n\(id)", incarnation: 1, address: "n\(id):1")
    }

    private func node(_ id: UInt64, expect: Int, sees: [UInt64], searchMs: UInt64 = 0) -> (Node, MemoryStore) {
        let store = MemoryStore()
        var limits = CoreLimits()
        limits.bootstrapExpect = expect
        limits.ring.bootstrapSearchMs = searchMs
        var node = Node(
            identity: identity(id), clusterName: "test", limits: limits, store: store, time: time(0), randomSeed: 1)
        for other in sees { node.handle(.member(MemberInfo(identity: identity(other), state: .alive)), at: time(0)) }
        for other in sees where other != id { node.handle(.peerUp(NodeID(other)), at: time(0)) }
        return (node, store)
    }

    private func time(_ ms: UInt64) -> NodeTime { NodeTime(wallMs: 1_700_000_000_000 + ms, monotonicMs: 1_000 + ms) }

    private func sent(_ node: inout Node) -> [(NodeID, Message)] {
        var outputs: [NodeOutput] = []
        node.takeOutputs(into: &outputs)
        return outputs.compactMap { if case .send(let to, _, let message) = $0 { (to, message) } else { nil } }
            .filter { $0.1.type != .marks }
    }

    private func request(_ message: Message, from peer: UInt64 = 1) -> NodeInput {
        .request(
            ChannelID(1), peer: NodeID(peer),
            FrameHeader(
                type: message.type, requestID: .oneWay, time: HybridTime(milliseconds: 1_700_000_000_000), epoch: .none),
            message)
    }

    @Test func aVoteIsReportedWhenItIsDurableAlsoTheSecondTime() throws {
        var (first, firstStore) = node(1, expect: 2, sees: [1, 2])
        first.handle(.tick, at: time(0))
        #expect(first.ring == nil)
        first.handle(.durable(firstStore.sync()), at: time(1))
        first.handle(.tick, at: time(10))
        let found = try #require(sent(&first).first { if case .bootstrapRequest = $0.1 { true } else { false } }?.1)
        var (second, store) = node(2, expect: 2, sees: [1, 2])
        second.handle(request(found), at: time(20))
        second.handle(request(found), at: time(21))
        #expect(sent(&second).isEmpty, "a vote left before its sync")
        second.handle(.durable(store.sync()), at: time(22))
        #expect(sent(&second).count == 2)
    }

    @Test func theCollectorCountsItsOwnVoteWhenItIsDurable() {
        var (lone, store) = node(1, expect: 1, sees: [1])
        lone.handle(.tick, at: time(0))
        lone.handle(.tick, at: time(300))
        #expect(lone.ring == nil)
        lone.handle(.durable(store.sync()), at: time(301))
        lone.handle(.tick, at: time(310))
        #expect(lone.ring != nil)
    }

    @Test func aNodeThatIsNoInitialMemberAsksForTheRing() throws {
        var (initialMember, initialStore) = node(1, expect: 1, sees: [1])
        initialMember.handle(.tick, at: time(0))
        initialMember.handle(.durable(initialStore.sync()), at: time(1))
        initialMember.handle(.tick, at: time(10))
        _ = sent(&initialMember)
        // Node 9 expects three initial members and sees only two nodes.
        var (late, _) = node(9, expect: 3, sees: [1, 9])
        late.handle(.tick, at: time(20))
        let question = try #require(sent(&late).first { $0.0 == NodeID(1) }?.1)
        initialMember.handle(request(question, from: 9), at: time(21))
        let answer = try #require(sent(&initialMember).first?.1)
        late.handle(request(answer), at: time(22))
        #expect(late.ring != nil)
        #expect(late.ring == initialMember.ring)
    }

    /// Ticks and syncs a node through a span of time, and returns what it has sent.
    private func run(_ node: inout Node, _ store: MemoryStore, during span: Range<UInt64>) -> [(NodeID, Message)] {
        for ms in stride(from: span.lowerBound, to: span.upperBound, by: 50) {
            node.handle(.tick, at: time(ms))
            node.handle(.durable(store.sync()), at: time(ms))
        }
        return sent(&node)
    }

    @Test func aLoneNodeBootstrapsOnlyAfterItsSearch() {
        var (lone, store) = node(1, expect: 1, sees: [1], searchMs: 1_000)
        _ = run(&lone, store, during: 0..<1_000)
        #expect(lone.ring == nil)
        _ = run(&lone, store, during: 1_000..<1_500)
        #expect(lone.ring != nil)
    }

    @Test func anEmptiedNodeWaitsForTheAnswerOfAMemberHoweverLateItIs() throws {
        var (member, memberStore) = node(5, expect: 1, sees: [5])
        _ = run(&member, memberStore, during: 0..<500)
        var (emptied, store) = node(1, expect: 1, sees: [1, 5], searchMs: 1_000)
        let question = try #require(run(&emptied, store, during: 0..<10_000).last?.1)
        #expect(emptied.ring == nil)
        member.handle(request(question), at: time(10_000))
        emptied.handle(request(try #require(sent(&member).first?.1), from: 5), at: time(10_001))
        #expect(emptied.ring?.members.map(\.id) == [NodeID(5)])
    }

    @Test(arguments: [true, false])
    func twoOfThreeSeedsBootstrapOnlyWhenTheThirdHasNoRing(thirdIsEmpty: Bool) {
        // A third seed with a ring never sends a request; here its answers are delayed for ever.
        let running: [UInt64] = thirdIsEmpty ? [1, 2, 3] : [1, 2]
        var nodes = running.map { node($0, expect: 2, sees: [1, 2, 3], searchMs: 1_000) }
        for ms in stride(from: UInt64(0), to: 5_000, by: 50) {
            for index in nodes.indices {
                let store = nodes[index].1
                for (to, message) in run(&nodes[index].0, store, during: ms..<ms + 1) {
                    guard let target = running.firstIndex(of: to.rawValue) else { continue }
                    nodes[target].0.handle(request(message, from: running[index]), at: time(ms))
                }
            }
        }
        #expect(nodes.allSatisfy { ($0.0.ring != nil) == thirdIsEmpty })
    }

    @Test func whoIsNoSeedFoundsNothing() throws {
        // Nodes 2, 8 and 9 see each other; of these only 2 is a seed.
        var (seed, store) = node(2, expect: 2, sees: [2, 8, 9])
        seed.handle(.seeds([NodeID(1), NodeID(2)]), at: time(0))
        seed.handle(.tick, at: time(10))
        #expect(!store.hasUnsynced, "it has voted for a ring with nodes that are no seeds")
        var (outsider, outsiderStore) = node(8, expect: 1, sees: [2, 8, 9])
        outsider.handle(.seeds([NodeID(2)]), at: time(0))
        outsider.handle(.tick, at: time(10))
        #expect(!outsiderStore.hasUnsynced && outsider.ring == nil, "it has founded a cluster of its own")
        // Nor does it vote for others.
        var (proposer, proposerStore) = node(2, expect: 2, sees: [2, 8])
        proposer.handle(.tick, at: time(0))
        proposer.handle(.durable(proposerStore.sync()), at: time(1))
        proposer.handle(.tick, at: time(300))
        let proposal = try #require(
            sent(&proposer).first { if case .bootstrapRequest = $0.1 { true } else { false } }?.1)
        outsider.handle(request(proposal, from: 2), at: time(301))
        #expect(!outsiderStore.hasUnsynced)
    }
}
