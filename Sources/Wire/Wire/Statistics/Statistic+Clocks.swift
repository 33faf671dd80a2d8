extension Statistic {
    static let ofClocks: [Statistic] = []
}
