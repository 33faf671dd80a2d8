import Wire

/// The two orders in which registers are stored. The numbers are on disk.
enum TreeKind: Int, CaseIterable, Sendable {
    /// By key, with values.
    case keys = 0
    /// By token and key, without values and without the node's own keys.
    case digests = 1

    static let digestPrefixBytes = 8

    /// Its big-endian bytes precede the key of a digest, and sort as `TokenOrder` does.
    static func digestPrefix(_ place: Int64) -> UInt64 { UInt64(bitPattern: place) ^ 1 << 63 }
}

/// The keys from `lower` up to the next range's. Its runs hold no other keys, so it merges alone.
struct KeyRange: Sendable {
    let lower: [UInt8]
    /// From the oldest, the base, to the newest. Their files' numbers rise in this order.
    var runs: [Run]

    var tally: Tally { runs.reduce(.zero) { $0 + $1.tally } }
    var isCounted: Bool { runs.last?.isCounted ?? true }
    var weight: Int { runs.reduce(0) { $0 + $1.weight } }
    /// Disk space without the large values: what a merge of all runs reads.
    var runBytes: Int { runs.reduce(0) { $0 + $1.extent.diskBytes } }
    /// Disk space of the large values.
    var valueBytes: Int { runs.reduce(0) { $0 + $1.content.valueBytes } }

    /// About the disk space that a merge of all runs frees.
    var deadBytes: Int {
        let rawBytes = runs.reduce(0) { $0 + $1.content.rawBytes }
        return Int(Double(weight) * (1 - min(1, Double(max(0, tally.bytes)) / Double(max(1, rawBytes)))))
    }
}

/// Ranges that cover all keys, in order.
struct RunTree: Sendable {
    /// Never empty. The first also holds the keys before its `lower`.
    private(set) var ranges = [KeyRange(lower: [], runs: [])]

    func range(of key: UnsafeRawBufferPointer) -> Int {
        (1..<ranges.count).firstInOrder { begins($0, after: key) } - 1
    }

    /// Whether a key lies before a range; true for the number after the last range.
    @inline(__always)
    func begins(_ range: Int, after key: UnsafeRawBufferPointer) -> Bool {
        range == ranges.count || ranges[range].lower.withUnsafeBytes { KeyOrder.compare($0, key) > 0 }
    }

    /// A range without runs leaves its keys to a neighbour.
    mutating func replace(_ numbers: Range<Int>, with others: [KeyRange]) {
        ranges.replaceSubrange(numbers, with: others.filter { !$0.runs.isEmpty })
        if ranges.isEmpty { self = RunTree() }
    }

    subscript(range range: Int, run run: Int) -> Run {
        get { ranges[range].runs[run] }
        set { ranges[range].runs[run] = newValue }
    }
}

/// Both trees. They change together, so they always hold the same keys.
struct RunTrees: Sendable {
    var keys = RunTree()
    var digests = RunTree()

    subscript(_ kind: TreeKind) -> RunTree {
        get { kind == .keys ? keys : digests }
        set { if kind == .keys { keys = newValue } else { digests = newValue } }
    }

    var ranges: [KeyRange] { keys.ranges + digests.ranges }

    var memoryBytes: Int { ranges.reduce(0) { $1.runs.reduce($0) { $0 + $1.memoryBytes } } }

    /// A filter or an index of a run.
    struct Summary {
        let kind: TreeKind
        let range: Int
        let run: Int
        let isFilter: Bool
    }

    /// From the most to the least useful in memory. Most lookups end in a base anyway, so its filter saves the fewest reads.
    var summaries: [Summary] {
        func list(_ kind: TreeKind, ofBases: Bool, isFilter: Bool) -> [Summary] {
            self[kind].ranges.enumerated().flatMap { number, range in
                range.runs.indices.filter { ($0 == 0) == ofBases }.map {
                    Summary(kind: kind, range: number, run: $0, isFilter: isFilter)
                }
            }
        }
        return [
            list(.keys, ofBases: false, isFilter: true), list(.keys, ofBases: false, isFilter: false),
            list(.keys, ofBases: true, isFilter: false), list(.digests, ofBases: false, isFilter: false),
            list(.digests, ofBases: true, isFilter: false), list(.keys, ofBases: true, isFilter: true),
        ].flatMap(\.self)
    }

    subscript(_ summary: Summary) -> Run {
        get { self[summary.kind][range: summary.range, run: summary.run] }
        set { self[summary.kind][range: summary.range, run: summary.run] = newValue }
    }

    /// Drops filters and indexes from memory until the rest fits.
    mutating func limitMemory(to bytesMax: Int) {
        var excess = memoryBytes - bytesMax
        guard excess > 0 else { return }
        for summary in summaries.reversed() where excess > 0 {
            var run = self[summary]
            if summary.isFilter { run.filter = nil } else { run.index = nil }
            let saved = self[summary].memoryBytes - run.memoryBytes
            if saved > 0 { self[summary] = run }
            excess -= saved
        }
    }
}
