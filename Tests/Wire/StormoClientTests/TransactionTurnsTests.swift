import Testing
import Wire

@testable import StormoClient

@Suite struct TransactionTurnsTests {
    private var turns = TransactionTurns<String>()

    private mutating func add(_ name: String, writes: String? = nil, checks: String = "shared", key: String? = nil) {
        let request = Transact(
            checks: [.init(key: Key(checks), kind: .absent)], writes: [.init(key: Key(writes ?? name), kind: .put)],
            acks: [.init(key: .system("queue"), offset: 0, token: 1)],
            idempotency: .init(key: .system(key ?? name), digest: 1))
        turns.add(.init(request: request, caller: name, deadlineMs: 5_000))
    }

    /// Runs one turn, and returns its members and then those that have ended.
    private mutating func run(
        _ response: Result<Transacted, ClientError> = .success(Transacted()), clusterMs: UInt64 = 0
    ) -> String {
        guard let turn = turns.begin(nowMs: 0) else { return "none" }
        let ended = turns.end(turn, response, nowMs: 0, clusterMs: clusterMs)
        return "\(turn.members.map(\.caller).joined())>\(ended.map(\.caller).joined())"
    }

    @Test mutating func `only independent transactions share a turn`() {
        add("a")
        add("b", writes: "a")
        add("c", checks: "a")
        add("d", writes: "shared")
        add("e", key: "a")
        add("f")
        let runs = [run(), run(), run(), run()]
        #expect(runs == ["af>af", "be>be", "cd>cd", "none"])
    }

    @Test mutating func `a refusal or an error is never shared, and an unknown outcome is never repeated`() {
        for name in ["a", "b", "c"] { add(name) }
        let refusal = Transacted(failures: [.init(reason: .staleReceipt, index: 1)])
        var runs = [run(.success(refusal)), run(.failure(.outcomeUnknown(""))), run(.success(refusal))]
        for name in ["d", "e"] { add(name) }
        runs += [run(.failure(.noQuorum(""))), run(.failure(.noQuorum(""))), run()]
        #expect(runs == ["abc>", "ac>ac", "b>b", "de>", "d>d", "e>e"])
    }

    @Test mutating func `a turn stays within the limit of keys, and yields when it takes long`() throws {
        for number in 0..<100 { add("\(number)") }
        let request = try turns.begin(nowMs: 0)?.combined.request()
        #expect(request?.parts.map(\.firstWrite) == Array(0..<63) && request?.idempotency == nil)
        #expect(turns.blocksRounds(nowMs: 249) && !turns.blocksRounds(nowMs: 250) && !turns.isDue)
        let overdue = [4_999, 5_000].map { turns.removeOverdue(nowMs: $0).count }
        #expect(overdue == [0, 37])
    }

    @Test mutating func `a busy partition pauses by the cluster's clock`() {
        for name in ["a", "b", "c"] { add(name, writes: "hot") }
        let runs = [run(clusterMs: 7_999), run(clusterMs: 8_000), run()]
        #expect(runs == ["a>a", "b>b", "none"] && !turns.blocksRounds(nowMs: 0))
        let next = turns.begin(nowMs: turns.wakeMs(after: 0))
        #expect(next?.members.map(\.caller) == ["c"])
    }
}
