extension Statistic {
    static let ofTransactions: [Statistic] = []
}
