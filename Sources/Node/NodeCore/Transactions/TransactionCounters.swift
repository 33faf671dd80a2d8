import Wire

extension CoreCounters {
    /// What is counted of transactions.
    package struct Transactions: Sendable {
        package internal(set) var committed: UInt64 = 0
        package internal(set) var refused: UInt64 = 0
        package internal(set) var replayed: UInt64 = 0
        package internal(set) var failed: UInt64 = 0
        package internal(set) var retries: UInt64 = 0
        package internal(set) var aborted: UInt64 = 0
        package internal(set) var recovered: UInt64 = 0
        /// Releases that shared a round with the next hold of their key.
        package internal(set) var releasesCarried: UInt64 = 0
        /// Requests that joined the attempt of another.
        package internal(set) var shared: UInt64 = 0
        var outcomesRefused: UInt64 = 0

        var items: [NodeStatistics.Item] {
            [
                Statistic.transactionsCommitted.item(committed),
                Statistic.transactionsRefused.item(refused),
                Statistic.transactionsReplayed.item(replayed),
                Statistic.transactionsFailed.item(failed),
                Statistic.transactionRetries.item(retries),
                Statistic.transactionsShared.item(shared),
                Statistic.transactionsAborted.item(aborted),
                Statistic.transactionsRecovered.item(recovered),
                Statistic.outcomesRefused.item(outcomesRefused), Statistic.releasesCarried.item(releasesCarried),
            ]
        }
    }
}
