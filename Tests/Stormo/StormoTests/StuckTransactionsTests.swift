import Testing
import Wire

@testable import Diagnosis

@Suite struct StuckTransactionsTests {
    private func node(count: UInt64, ageMs: UInt64) -> NodeStatistics {
        NodeStatistics(items: [
            .init(name: "transactions_overdue", value: count), .init(name: "transaction_overdue_ms", value: ageMs),
        ])
    }

    @Test func `a failover is no problem, and the replicas of a stuck transaction give one`() {
        #expect(Problem.stuckTransactions(in: [node(count: 9, ageMs: 3_000), NodeStatistics(items: [])]).isEmpty)
        let problems = Problem.stuckTransactions(in: [node(count: 2, ageMs: 12_000), node(count: 2, ageMs: 11_000)])
        #expect(problems.map(\.kind) == [.transactionStuck])
        #expect(problems.first?.text.hasPrefix("2 committed transactions") == true)
    }
}
