import Testing
import Wire

@testable import StormoClient

@Suite struct WaitingTransactionsTests {
    private var waiting = WaitingTransactions<String>()

    private mutating func add(_ name: String, writes: String? = nil, checks: String = "shared", key: String? = nil) {
        let request = Transact(
            checks: [.init(key: Key(checks), kind: .absent)], writes: [.init(key: Key(writes ?? name), kind: .put)],
            acks: [.init(key: .system("queue"), offset: 0, token: 1)],
            idempotency: .init(key: .system(key ?? name), digest: 1))
        waiting.add(.init(request: request, caller: name, deadlineMs: 5_000))
    }

    /// Runs one turn, and returns its members and then those that have ended.
    private mutating func run(
        _ response: Result<Transacted, ClientError> = .success(Transacted())
    ) -> String {
        guard let turn = waiting.removeGroup() else { return "none" }
        let ended = waiting.end(turn, response)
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

    @Test mutating func `a turn stays within the limit of keys`() throws {
        for number in 0..<100 { add("\(number)") }
        let request = try waiting.removeGroup()?.combined.request()
        #expect(request?.parts.map(\.firstWrite) == Array(0..<63) && request?.idempotency == nil)
        let overdue = [4_999, 5_000].map { waiting.removeOverdue(nowMs: $0).count }
        #expect(overdue == [0, 37])
    }
}
