/// An order over numbered keys that are added one by one: sorted runs that are merged as they grow, so that no single
/// addition or scan sorts everything.
struct SortedKeys: Sendable {
    private var keys = PackedKeys()
    /// Sorted runs.
    private(set) var runs: [[UInt32]] = []
    private var tail: [UInt32] = []

    // A run of the tail is sorted at once: half a millisecond of work.
    private static let tailMax = 1_024
    // Longer runs are not merged any more: merging them would stall the loop, and a walk over a hundred runs is cheap.
    private static let mergedMax = 8_192

    /// Adds the key with the next number.
    mutating func append(_ key: [UInt8]) {
        tail.append(UInt32(keys.count))
        keys.append(key)
        if tail.count >= Self.tailMax { seal() }
    }

    /// The numbers of all sealed keys in order. It takes too long for the event loop.
    func merged() -> [UInt32] {
        var queue = runs[...]
        while queue.count > 1 { queue.append(merge(queue.removeFirst(), queue.removeFirst())) }
        return queue.first ?? []
    }

    /// Puts everything in sorted runs.
    mutating func seal() {
        guard !tail.isEmpty else { return }
        runs.append(keys.withView { tail.sorted(by: $0.precedes) })
        tail.removeAll(keepingCapacity: true)
        while runs.count >= 2 {
            let last = runs[runs.count - 1]
            let previous = runs[runs.count - 2]
            guard previous.count < last.count * 2, previous.count + last.count <= Self.mergedMax else { return }
            runs.removeLast(2)
            runs.append(merge(previous, last))
        }
    }

    private func merge(_ a: [UInt32], _ b: [UInt32]) -> [UInt32] {
        keys.withView { keys in
            [UInt32](unsafeUninitializedCapacity: a.count + b.count) { merged, count in
                var (i, j) = (0, 0)
                count = a.count + b.count
                for place in 0..<count {
                    let takesB = i == a.count || j < b.count && keys.precedes(b[j], a[i])
                    merged[place] = takesB ? b[j] : a[i]
                    if takesB { j += 1 } else { i += 1 }
                }
            }
        }
    }
}
