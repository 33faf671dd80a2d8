extension Statistic {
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
        [deferredBatches, deferredAge, outcomeBudgetUsed, outcomesRefused, releasesCarried, unconfirmedReads]
        + SystemKeys.Account.allCases.map(bytes(of:))
}
