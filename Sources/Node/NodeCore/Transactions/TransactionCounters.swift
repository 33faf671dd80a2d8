import Wire

extension CoreCounters {
    /// What is counted of transactions. `NodeMetrics` describes each.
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
        var outcomesRefused: UInt64 = 0

        var items: [NodeStatistics.Item] {
            [
                .init(name: "transactions_committed_total", value: committed),
                .init(name: "transactions_refused_total", value: refused),
                .init(name: "transactions_replayed_total", value: replayed),
                .init(name: "transactions_failed_total", value: failed),
                .init(name: "transaction_retries_total", value: retries),
                .init(name: "transactions_aborted_total", value: aborted),
                .init(name: "transactions_recovered_total", value: recovered),
                Statistic.outcomesRefused.item(outcomesRefused), Statistic.releasesCarried.item(releasesCarried),
            ]
        }
    }
}
