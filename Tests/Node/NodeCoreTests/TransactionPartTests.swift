import Testing
import Wire

@testable import NodeCore

/// The outcomes of transactions that a client has combined.
@Suite struct TransactionPartTests {
    private let keys = [1, 2].map { Key(Transact.outcomePrefix + [$0]) }

    private func evaluate(minimum: UInt64 = 0, second: FoundCell? = FoundCell()) throws -> TransactionEvaluation {
        let request = Transact(
            writes: (1...3).map { .init(key: Key("\($0)"), kind: .increment, amount: $0, minimum: minimum) },
            parts: [
                .init(idempotency: .init(key: keys[0], digest: 10), firstWrite: 0, writeCount: 1),
                .init(idempotency: .init(key: keys[1], digest: 20), firstWrite: 1, writeCount: 2),
            ])
        var found = [keys[0]: FoundCell()]
        found[keys[1]] = second
        return try TransactionEvaluation(request, found: found, attempt: .zero, outcomeTtlMs: 9)
    }

    @Test func `a commit stores each part's own writes, and a refusal stores nothing`() throws {
        let cells = try evaluate().cells
        let outcomes = try keys.map { try StoredOutcome(cells[$0]?.value(atMs: 0) ?? []) }
        #expect(outcomes.map(\.digest) == [10, 20])
        #expect(outcomes.map { $0.response.writes.map(\.number) } == [[1], [2, 3]])
        let refused = try evaluate(minimum: 2)
        #expect(refused.cells.isEmpty && refused.batches.isEmpty)
    }

    @Test func `a part whose key has an outcome, or was not read, stops the commit`() throws {
        let stored = FoundCell(cell: try #require(try evaluate().cells[keys[1]]))
        for second in [stored, nil] { #expect(throws: TransactionError.self) { try evaluate(second: second) } }
    }
}
