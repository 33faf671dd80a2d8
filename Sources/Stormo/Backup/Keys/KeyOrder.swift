import Wire

/// The order of the keys in a backup that has or may get layers. It is part of the format: a new family may go anywhere, but no
/// two may change places.
enum KeyOrder {
    /// The keys of users follow these families.
    static let families: [SystemKeys] = [.gateway, .queue, .outcome, .queueData, .timerID, .timer]

    static func precedes(_ first: [UInt8], _ second: [UInt8]) -> Bool {
        if first.first == 0, second.first == 0, case let ranks = (rank(of: first), rank(of: second)), ranks.0 != ranks.1
        {
            return ranks.0 < ranks.1
        }
        return first.lexicographicallyPrecedes(second)
    }

    private static let prefixes = families.map(\.prefix)

    private static func rank(of key: [UInt8]) -> Int { prefixes.firstIndex { key.starts(with: $0) } ?? prefixes.count }
}
