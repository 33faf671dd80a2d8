extension Statistic {
    package static let transactionsInFlight = Statistic(
        "transactions_in_flight", "Transactions that have not been answered.")
    package static let transactionsOverdue = Statistic(
        "transactions_overdue", "Transactions that this node voted for over a second ago, and that are not finished.")
    package static let transactionOverdueMs = Statistic(
        "transaction_overdue_ms", "How long the oldest unfinished transaction has waited, if that is over a second.")

    /// Absent until the node has counted its outcomes.
    package static let outcomeBudgetUsed = Statistic(
        "outcome_budget_used_percent", "Share of their budget that the outcomes of idempotency keys take.")

    /// Absent until the node has counted its system keys.
    package static func bytes(of account: SystemKeys.Account) -> Statistic {
        Statistic("system_\(account.rawValue)_bytes", "Uncompressed size of the system keys for \(account.rawValue).")
    }

    static let ofTransactions =
        [
            transactionsInFlight, transactionsOverdue, transactionOverdueMs,
            outcomeBudgetUsed,
        ]
        + SystemKeys.Account.allCases.map(bytes(of:))
}
