import NodeCore
import Simulation
import Testing
import Wire

/// Watches of sets of single keys.
@Suite struct KeySetTests {
    /// Follows keys as a gateway does: after any failure it opens another session at the next node.
    private final class Follower {
        let cluster: VirtualCluster
        var keys: [Key]
        var node = 0
        var session: UInt64 = 0
        var cells: [Key: Cell] = [:]
        var reports = 0
        var failures: [ErrorCode] = []
        private var client = 1_000_000
        private var sequence: UInt64?
        private var askedMs: UInt64?

        init(_ keys: [String], nodes: Int = 3, seed: UInt64 = 1, limits: CoreLimits = CoreLimits()) {
            let cluster = VirtualCluster(count: nodes, initialMembers: 3, seed: seed, limits: limits)
            #expect(cluster.run(forMs: 5_000) { cluster.nodes.allSatisfy { $0?.ring != nil } })
            (self.cluster, self.keys) = (cluster, keys.map(Key.init))
        }

        func turn() {
            if let askedMs {
                switch cluster.answer(of: client) {
                case nil where cluster.wallMs < askedMs + 3_000: return
                case .done?: sequence = 0
                case .watchAnswer(let answer)?:
                    for item in answer.items { cells[item.key] = item.cell }
                    (reports, sequence) = (reports + answer.items.count, sequence.map { $0 + 1 })
                case let failure:
                    if case .error(let error)? = failure { failures.append(error.code) }
                    (session, sequence, node) = (session + 1, nil, (node + 1) % 3)
                }
            }
            (client, askedMs) = (client + 1, cluster.wallMs)
            let poll = sequence.map {
                Message.keySetRequest(KeySetRequest(session: session, sequence: $0, waitMs: 1_000))
            }
            let opening = ChangeKeySet(session: session, sequence: 0, added: keys, removed: [])
            cluster.request(client, to: node, poll ?? .changeKeySet(opening))
        }

        @discardableResult
        func run(forMs milliseconds: UInt64 = 20_000, until condition: () -> Bool = { false }) -> Bool {
            cluster.run(forMs: milliseconds) {
                turn()
                return condition()
            }
        }

        private var caller = 0

        @discardableResult
        func call(_ message: Message, at node: Int = 0) -> Message? {
            caller += 1
            cluster.request(caller, to: node, message)
            run(forMs: 3_000) { cluster.answer(of: caller) != nil }
            return cluster.answer(of: caller)
        }

        func put(_ key: String, _ value: [UInt8], ttlMs: UInt64? = nil, at node: Int = 1) {
            let change = RegisterChange.put(value: value, ttlMs: ttlMs, condition: .none)
            call(.writeRequest(WriteRequest(key: Key(key), consistency: .quorum, change: change)), at: node)
        }

        var watchedKeys: UInt64? { cluster.nodes[0]?.gauges.first { $0.name == "watched_keys" }?.value }
    }

    private func code(_ message: Message?) -> ErrorCode? {
        if case .error(let error)? = message { error.code } else { nil }
    }

    @Test(arguments: [2, 300]) func `reports each state of its keys once, and no other key`(count: Int) {
        let follower = Follower((0..<count).map { "k\($0)" })
        let last = "k\(count - 1)"
        for key in ["k0", last + "-longer", "other"] { follower.put(key, [1]) }
        follower.put(last, [2], ttlMs: 1_500)
        #expect(follower.run { follower.cells[Key(last)]?.content == .tombstone })
        follower.run(forMs: 5_000)
        #expect(
            follower.cells.keys.sorted() == [Key("k0"), Key(last)] && follower.reports == 3 && follower.session == 0)
    }

    @Test(arguments: UInt64(1)...10) func `misses nothing under loss, restarts and a new ring`(seed: UInt64) {
        let follower = Follower((0..<(seed % 2 == 0 ? 9 : 200)).reversed().map { "k\($0)" }, nodes: 4, seed: seed)
        let cluster = follower.cluster
        (cluster.weather.loss, cluster.weather.duplication, cluster.weather.delayMs) = (0.05, 0.05, 1...12)
        for round in 0..<60 {
            follower.put("k\(round * 7 % 9)", [UInt8(round)], at: round % 3)
            if round == 15 { follower.call(.changeRing(ChangeRing(change: .add("n4"), dryRun: false))) }
            if round == 30 { cluster.crash(Int(seed % 3)) }
            if round == 36 { cluster.restart(Int(seed % 3)) }
        }
        (cluster.weather.loss, cluster.weather.duplication) = (0, 0)
        follower.run(forMs: 3_000)
        for key in follower.keys.suffix(9) {
            guard case .readAnswer(let read)? = follower.call(.readRequest(ReadRequest(key: key, consistency: .quorum)))
            else {
                Issue.record("\(key) cannot be read")
                continue
            }
            #expect(follower.run { follower.cells[key]?.version == read.cell?.version }, "\(key)")
        }
    }

    @Test func `a removed key is not reported, and an added one at once`() {
        let follower = Follower(["a"])
        follower.put("b", [1])
        follower.call(.changeKeySet(ChangeKeySet(session: 0, sequence: 1, added: [Key("b")], removed: [Key("a")])))
        follower.put("a", [1])
        follower.run(forMs: 3_000)
        #expect(Array(follower.cells.keys) == [Key("b")])
    }

    @Test func `large values arrive in bounded responses`() {
        var limits = CoreLimits()
        limits.memory.pageBytes = 10_000
        let follower = Follower([], limits: limits)
        let keys = (0..<20).map { "k\($0)" }
        for key in keys { follower.put(key, [UInt8](repeating: 1, count: 6_000)) }
        follower.call(.changeKeySet(ChangeKeySet(session: 7, sequence: 0, added: keys.map(Key.init), removed: [])))
        var found: [Int] = []
        while found.reduce(0, +) < 20, found.count < 40 {
            follower.run(forMs: 100)
            let request = KeySetRequest(session: 7, sequence: UInt64(found.count), waitMs: 0)
            guard case .watchAnswer(let answer)? = follower.call(.keySetRequest(request)) else { break }
            found.append(answer.items.count)
        }
        #expect(found.reduce(0, +) == 20 && found.max() == 2)
    }

    @Test func `a session refuses a repeated request and too many keys, and ends when it is unused`() {
        var limits = CoreLimits()
        limits.watches.keySetBytesMax = 2_000
        let follower = Follower([], limits: limits)
        func change(_ sequence: UInt64, adding keys: [String]) -> Message? {
            follower.call(
                .changeKeySet(ChangeKeySet(session: 7, sequence: sequence, added: keys.map(Key.init), removed: [])))
        }
        let poll = Message.keySetRequest(KeySetRequest(session: 7, sequence: 0, waitMs: 0))
        #expect(change(0, adding: ["a", "b"]) == .done && code(change(0, adding: [])) == .invalid)
        #expect(code(change(1, adding: ["c", "d"])) == .overloaded && change(2, adding: ["c"]) == .done)
        #expect(code(follower.call(poll)) == nil && code(follower.call(poll)) == .invalid && follower.watchedKeys == 3)
        #expect(follower.run { follower.watchedKeys == 0 })
    }

    @Test(arguments: [false, true]) func `only a node that is cut off from most others refuses its watches`(
        isCutOff: Bool
    ) {
        let follower = Follower(["a"])
        let prefix = Message.watchRequest(WatchRequest(prefix: [], position: nil, waitMs: 0))
        guard case .watchAnswer(let first)? = follower.call(prefix) else { return #expect(Bool(false)) }
        for other in isCutOff ? [1, 2] : [1] {
            follower.cluster.crash(other)
            follower.cluster.announce(other, .dead)
        }
        follower.run(forMs: 8_000)
        let next = follower.call(.watchRequest(WatchRequest(prefix: [], position: first.position, waitMs: 0)))
        #expect(follower.failures.contains(.noQuorum) == isCutOff && (code(next) == .noQuorum) == isCutOff)
    }
}
