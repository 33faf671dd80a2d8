extension Statistic {
    package static let transactionsInFlight = Statistic(
        "transactions_in_flight", "Transactions that have not been answered.")
    package static let transactionsOverdue = Statistic(
        "transactions_overdue",
        "Transactions in this node's replicas that committed over a second ago and are not finished.")
    package static let transactionOverdueMs = Statistic(
        "transaction_overdue_ms", "How long the oldest of the overdue transactions has been committed.")

    /// A gauge of this replica.
    package static let deferredBatches = Statistic(
        "transaction_batches_deferred", "Batches of committed transactions that wait for their partitions.")
    /// Counted from this node's start at most.
    package static let deferredAge = Statistic("transaction_deferred_ms", "Age of the oldest such batch.")
    /// Absent until the node has counted its outcomes.
    package static let outcomeBudgetUsed = Statistic(
        "outcome_budget_used_percent", "Share of their budget that the outcomes of idempotency keys take.")

    /// Absent until the node has counted its system keys.
    package static func bytes(of account: SystemKeys.Account) -> Statistic {
        Statistic("system_\(account.rawValue)_bytes", "Uncompressed size of the system keys for \(account.rawValue).")
    }

    static let ofTransactions =
        [
            transactionsInFlight, transactionsOverdue, transactionOverdueMs, deferredBatches, deferredAge,
            outcomeBudgetUsed,
        ]
        + SystemKeys.Account.allCases.map(bytes(of:))
}
