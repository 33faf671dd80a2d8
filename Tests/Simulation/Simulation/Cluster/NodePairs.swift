/// A set of ordered pairs of nodes, by index.
struct NodePairs {
    private var bits = [UInt64](repeating: 0, count: nodesMax)

    static let nodesMax = 64

    func contains(_ a: Int, _ b: Int) -> Bool { bits[a] & 1 << UInt64(b) != 0 }
    mutating func insert(_ a: Int, _ b: Int) { bits[a] |= 1 << UInt64(b) }
    mutating func remove(_ a: Int, _ b: Int) { bits[a] &= ~(1 << UInt64(b)) }

    /// Removes both directions; says whether they were there.
    mutating func remove(both a: Int, _ b: Int) -> Bool {
        defer {
            remove(a, b)
            remove(b, a)
        }
        return contains(a, b)
    }
}
