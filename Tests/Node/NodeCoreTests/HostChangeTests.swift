import NodeCore
import Simulation
import Testing
import Wire

/// Whole clusters whose hosts run several nodes: a lost host, and changes of the ring by a host's name.
@Suite struct HostChangeTests {
    private final class Scene {
        static let keys = 30

        let cluster: VirtualCluster
        private let names: [String]
        private var client = 0

        /// The first `initialMembers` of the nodes found the cluster, and get some keys.
        init(_ text: String, initialMembers: Int) {
            names = text.split(separator: " ").map(String.init)
            let cluster = VirtualCluster(count: names.count, initialMembers: initialMembers, names: names)
            self.cluster = cluster
            #expect(cluster.run(forMs: 5_000) { cluster.nodes.allSatisfy { $0?.ring != nil } })
            for key in 0..<Self.keys {
                let put = WriteRequest(
                    key: Key("k\(key)"), consistency: .quorum, change: .put(value: [1], ttlMs: nil, condition: .none))
                _ = ask(.writeRequest(put))
            }
        }

        private var firstUp: Int { cluster.nodes.firstIndex { $0 != nil } ?? 0 }
        var ring: Ring? { cluster.nodes[firstUp]?.ring }
        var memberNames: [String] { ring?.members.map(\.name) ?? [] }

        func ask(_ message: Message) -> Message? {
            client += 1
            cluster.request(client, to: firstUp, message)
            cluster.run(forMs: 4_000) { cluster.answer(of: client) != nil }
            return cluster.answer(of: client)
        }

        func lose(_ nodes: Int...) {
            for node in nodes { cluster.crash(node) }
            for node in nodes { cluster.announce(node, .dead) }
            cluster.run(forMs: 100)
        }

        /// Returns the refusal's text, or "done" once the change is over.
        func change(_ change: RingChange) -> String {
            let answer = ask(.changeRing(ChangeRing(change: change, dryRun: false)))
            if case .error(let error)? = answer { return error.detail }
            guard case .ringPlan(let plan)? = answer else { return "no plan" }
            let isOver = cluster.run(forMs: 60_000) {
                cluster.nodes.compactMap { $0?.ring }.allSatisfy { $0.epoch > plan.epoch }
            }
            return isOver ? "done" : "not over"
        }

        func hostCount(_ nodes: [NodeID]) -> Int { Set(nodes.map { NodeName(names[Int($0.rawValue) - 1]).host }).count }

        /// A scan finds all keys, and each has its replicas on three hosts.
        func expectAllKeys(sourceLocation: SourceLocation = #_sourceLocation) {
            let answer = ask(.scanRequest(ScanRequest(prefix: Array("k".utf8), after: [], limit: 100, keysOnly: true)))
            let found = if case .scanAnswer(let page)? = answer { page.items.count } else { -1 }
            #expect(found == Self.keys, "\(String(describing: answer))", sourceLocation: sourceLocation)
            #expect(ring?.segments.allSatisfy { hostCount($0.replicas) == 3 } == true, sourceLocation: sourceLocation)
        }
    }

    @Test func `a lost host with the three lowest ids is replaced in one change`() throws {
        let scene = Scene("a a@2 a@3 b b@2 c c@2 d d@2", initialMembers: 7)
        let topic = CreateTopic(name: "t", configuration: TopicConfiguration(partitions: 7))
        _ = scene.ask(.createTopic(topic))
        func partitions() -> [PartitionInfo] {
            guard case .topics(let answer)? = scene.ask(.describeTopics(DescribeTopics(name: "t"))) else { return [] }
            return answer.topics.first?.partitions ?? []
        }
        #expect(partitions().map { scene.hostCount($0.replicas) } == Array(repeating: 3, count: 7))

        scene.lose(0, 1, 2)
        scene.expectAllKeys()
        #expect(partitions().count == 7)
        #expect(scene.change(.replace("a@2", with: "d@2")).contains("a host's name stands for all its lost nodes"))
        #expect(scene.change(.remove("a")).contains("3 replicas need as many hosts, and the ring would have 2"))
        #expect(scene.change(.replace("a", with: "d")) == "done")
        #expect(scene.memberNames == ["b", "b@2", "c", "c@2", "d", "d@2"])
        scene.expectAllKeys()
        func isPlaced(_ partition: PartitionInfo) -> Bool {
            partition.replicas.count == 3 && scene.hostCount(partition.replicas) == 3
                && partition.replicas.allSatisfy { $0.rawValue > 3 }
        }
        for _ in 0..<30 where partitions().count(where: isPlaced) < 7 { scene.cluster.run(forMs: 2_000) }
        #expect(partitions().count(where: isPlaced) == 7)
    }

    @Test func `two lost nodes of five are removed in one change`() {
        let scene = Scene("a b c d e", initialMembers: 5)
        #expect(scene.change(.replicationFactor(5)) == "done")
        scene.lose(3, 4)
        #expect(scene.change(.remove("d")).contains("remove all lost nodes in one change"))
        #expect(scene.change(.remove("d,x")).contains("the ring has no member 'x'"))
        #expect(scene.change(.remove("d,e,d")) == "done")
        #expect(scene.memberNames == ["a", "b", "c"])
        scene.expectAllKeys()
    }

    @Test func `hosts of one node grow and shrink again`() {
        let scene = Scene("a b c a@2 a@3 b@2", initialMembers: 3)
        #expect(scene.change(.add("a")) == "done")
        #expect(scene.change(.add("b@2")) == "done")
        #expect(scene.memberNames == ["a", "b", "c", "a@2", "a@3", "b@2"])
        scene.expectAllKeys()
        #expect(scene.change(.replicationFactor(4)).contains("4 replicas need as many hosts"))
        #expect(scene.change(.replicationFactor(3)).contains("is 3 already"))
        for node in ["a@2", "a@3", "b@2"] { #expect(scene.change(.remove(node)) == "done") }
        #expect(scene.ring?.members.map(\.zone) == ["", "", ""])
        scene.expectAllKeys()
    }

    @Test func `a host's name replaces only its lost nodes, and a number names its first node alone`() {
        let scene = Scene("a a@2 a@3 b c a@4 a@5", initialMembers: 5)
        scene.lose(1, 2)
        #expect(scene.change(.replace("a", with: "a")) == "done")
        #expect(scene.memberNames == ["a", "b", "c", "a@4", "a@5"])
        #expect(scene.change(.remove("a@1")) == "done")
        #expect(scene.memberNames == ["b", "c", "a@4", "a@5"])
        scene.expectAllKeys()
    }

    @Test func `one host grows to three through a ring with too few`() {
        let scene = Scene("a a@2 b b@2 c c@2", initialMembers: 1)
        #expect(scene.change(.add("a")).contains("2 replicas need as many hosts"))
        for host in ["b", "c", "a"] { #expect(scene.change(.add(host)) == "done") }
        #expect(scene.memberNames.count == 6)
        scene.expectAllKeys()
    }
}
