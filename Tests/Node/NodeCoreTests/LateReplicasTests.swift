import NodeCore
import Testing
import Wire

@testable import Simulation

/// Which nodes a refusal names.
@Suite struct LateReplicasTests {
    private static let requests: [Message] = [
        .scanRequest(ScanRequest(prefix: [], after: [], limit: 10, keysOnly: false)),
        .scanRequest(ScanRequest(prefix: [], after: [], limit: 10, keysOnly: false, isDescending: true)),
        .describeTopics(DescribeTopics(name: "")),
    ]

    private func cluster(of count: Int, limits: CoreLimits = CoreLimits()) -> VirtualCluster {
        let cluster = VirtualCluster(count: count, limits: limits)
        #expect(cluster.run(forMs: 5_000) { cluster.nodes.allSatisfy { $0?.ring != nil } })
        cluster.run(forMs: 500)
        return cluster
    }

    private func detail(_ response: Message?) -> String {
        if case .error(let error)? = response { error.detail } else { "" }
    }

    private func names(in response: Message?) -> [Int] { (1...9).filter { detail(response).contains("n\($0)") } }

    private func ask(_ cluster: VirtualCluster, _ request: Message) -> Message? {
        cluster.request(1, to: 0, request)
        cluster.run(forMs: 3_000) { cluster.answer(of: 1) != nil }
        return cluster.answer(of: 1)
    }

    @Test(arguments: requests) func `a listing that ends early names only the dead`(request: Message) {
        let cluster = cluster(of: 5)
        for index in [2, 4] { cluster.crash(index) }
        cluster.run(forMs: 100)
        #expect(names(in: ask(cluster, request)) == [3, 5])
    }

    @Test(arguments: requests) func `a listing that times out names the frozen and the dead`(request: Message) {
        let cluster = cluster(of: 5)
        cluster.crash(2)
        cluster.pause(4, forMs: 10_000)
        cluster.run(forMs: 100)
        #expect(names(in: ask(cluster, request)) == [3, 5])
    }

    /// The deadline falls into a round that has just begun, or into the pause before it.
    @Test func `an operation of several rounds names the frozen, wherever its deadline falls`() {
        for timeoutMs: UInt64 in stride(from: 800, through: 860, by: 10) {
            var limits = CoreLimits()
            limits.operationTimeoutMs = timeoutMs
            let cluster = cluster(of: 3, limits: limits)
            for index in [1, 2] { cluster.pause(index, forMs: 10_000) }
            let response = ask(cluster, .readRequest(ReadRequest(key: Key("k"), consistency: .serial)))
            #expect(names(in: response) == [2, 3], "\(timeoutMs) ms: \(detail(response))")
        }
    }

    @Test(
        arguments: [MemberState.dead, .suspect],
        [requests[0], .readRequest(ReadRequest(key: Key("k"), consistency: .quorum))])
    func `a read gives up early only on connected replicas that are dead`(state: MemberState, request: Message) {
        var lone = LoneNode()
        for peer in LoneNode.peers {
            let identity = PeerIdentity(role: .node, id: peer, name: "n\(peer.rawValue)", incarnation: 1, address: "")
            lone.input(.member(MemberInfo(identity: identity, state: state)))
        }
        lone.request(1, request)
        lone.run(forMs: 200)
        #expect(lone.answer(of: 1) == nil, "a node that others call dead may still respond")
        lone.run(forMs: 200)
        #expect(names(in: lone.answer(of: 1)) == (state == .dead ? [2, 3] : []))
    }

    @Test func `scans that hold the memory while they wait for frozen nodes are no reason to raise it`() {
        var limits = CoreLimits()
        limits.memory.scanBytesMax = 6 * limits.memory.pageBytes
        var lone = LoneNode(limits: limits)
        for client: UInt32 in 1...2 { lone.request(client, Self.requests[0]) }
        lone.run(forMs: 300)
        #expect(lone.answer(of: 2)?.refusal == .overloaded && names(in: lone.answer(of: 2)) == [2, 3])
        #expect(!detail(lone.answer(of: 2)).contains("node.memory"))
    }

    @Test(arguments: 0...2) func `large writes advise more memory unless they wait for suspects`(suspects: Int) {
        var limits = CoreLimits()
        limits.memory.valueBytesMax = 400_000
        var lone = LoneNode(limits: limits)
        for peer in LoneNode.peers.prefix(suspects) {
            let identity = PeerIdentity(role: .node, id: peer, name: "n\(peer.rawValue)", incarnation: 1, address: "")
            lone.input(.member(MemberInfo(identity: identity, state: .suspect)))
        }
        let change = RegisterChange.put(value: Array(repeating: 1, count: 100_000), ttlMs: nil, condition: .none)
        for client: UInt32 in 1...3 {
            lone.request(client, .writeRequest(WriteRequest(key: Key("k"), consistency: .quorum, change: change)))
        }
        #expect(detail(lone.answer(of: 3)).contains("raise node.memory") == (suspects < 2))
        #expect(names(in: lone.answer(of: 3)) == (suspects < 2 ? [1] : [2, 3]))
    }
}
