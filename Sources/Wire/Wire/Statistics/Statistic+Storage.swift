extension Statistic {
    static let ofStorage: [Statistic] = []
}
