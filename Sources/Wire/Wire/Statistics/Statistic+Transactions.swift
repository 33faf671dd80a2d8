extension Statistic {
    package static let transactionsInFlight = Statistic(
        "transactions_in_flight", "Transactions that have not been answered.")
    package static let transactionsCommitted = Statistic(
        "transactions_committed_total", "Transactions that committed, consistent reads included.")
    package static let transactionsRefused = Statistic(
        "transactions_refused_total", "Transactions that a check, an increment or a receipt refused.")
    package static let transactionsReplayed = Statistic(
        "transactions_replayed_total", "Retries that got the stored outcome of their idempotency key.")
    package static let transactionsFailed = Statistic(
        "transactions_failed_total", "Transactions that ended with an error, an unknown outcome included.")
    package static let transactionRetries = Statistic(
        "transaction_retries_total", "Attempts of transactions that met a conflict or a fault.")
    package static let transactionsAborted = Statistic(
        "transactions_aborted_total", "Overdue attempts that this node aborted.")
    package static let transactionsRecovered = Statistic(
        "transactions_recovered_total", "Committed transactions that this node finished in place of their coordinator.")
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
    /// Counted by the coordinator.
    package static let outcomesRefused = Statistic(
        "outcomes_refused_total", "Requests with a new idempotency key that this budget has refused.")
    /// Counted by the coordinator.
    package static let transactionsShared = Statistic(
        "transactions_shared_total", "Times that a transaction joined the attempt of another one on the same key.")
    package static let releasesCarried = Statistic(
        "transaction_releases_carried_total", "Keys that passed from one transaction to the next in a single round.")
    /// Counted by the primary.
    package static let unconfirmedReads = Statistic(
        "reads_unconfirmed_total", "Reads of a log's end that a primary refused because it may have been replaced.")

    /// Absent until the node has counted its system keys.
    package static func bytes(of account: SystemKeys.Account) -> Statistic {
        Statistic("system_\(account.rawValue)_bytes", "Uncompressed size of the system keys for \(account.rawValue).")
    }

    static let ofTransactions =
        [
            transactionsInFlight, transactionsCommitted, transactionsRefused, transactionsReplayed, transactionsFailed,
            transactionRetries, transactionsAborted, transactionsRecovered, transactionsOverdue, transactionOverdueMs,
            deferredBatches, deferredAge, outcomeBudgetUsed, outcomesRefused, releasesCarried, unconfirmedReads,
            transactionsShared,
        ]
        + SystemKeys.Account.allCases.map(bytes(of:))
}
