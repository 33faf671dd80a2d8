import Wire

/// Runs that become one run, or the bases of several ranges.
struct Merge: Equatable {
    let kind: TreeKind
    /// Small neighbours are joined.
    var ranges: Range<Int>
    /// The oldest run that takes part; all newer ones do too.
    let firstRun: Int
    /// What the merge reads.
    var inputBytes: Int
    /// About the free space that it needs.
    var outputBytes: Int
    /// Merges with higher numbers go first.
    let urgency: Int
    let work: KeyWork
}

/// Decides which runs are merged.
struct MergePolicy {
    /// With so many runs in a range, flushes wait for merges.
    static let runsPerRangeMax = 24
    /// Beyond about so many ranges in a tree, the ranges grow instead.
    private static let rangesMax = 1_000
    private static let similarRuns = 4

    /// The size of a new base in a tree with few ranges.
    var rangeBytesMin: Int
    /// An idle node, and even more a full one, rewrites a range for less gain.
    var isIdle = false
    var isFull = false
    /// Whether markers are still needed in a base, to hide unconverted keys.
    var keepsMarkers = false
    var compaction: Compactor.Round?
    var obstacles: [RangeID: Obstacle] = [:]

    /// Why a range is merged apart from its neighbours.
    enum Obstacle {
        /// So many of its oldest runs cannot be merged now. The newer ones still are, which bounds their number.
        case setAside(runs: Int)
        /// Its merge has met a disk error, and is due until it succeeds.
        case retry
    }

    func rangeBytes(of tree: RunTree) -> Int {
        max(rangeBytesMin, tree.ranges.reduce(0) { $0 + $1.runBytes } / Self.rangesMax)
    }

    /// The merges that are due, the most urgent first. No two share a range.
    func due(in trees: RunTrees) -> [Merge] {
        TreeKind.allCases.flatMap { due(in: trees[$0], $0) }.sorted { $0.urgency > $1.urgency }
    }

    private func due(in tree: RunTree, _ kind: TreeKind) -> [Merge] {
        let rangeBytes = rangeBytes(of: tree)
        var merges: [Merge] = []
        for (number, range) in tree.ranges.enumerated() {
            let id = RangeID(kind: kind, lower: range.lower)
            guard let (first, work) = firstRun(of: range, id, rangeBytes: rangeBytes) else { continue }
            let isWhole = first == 0
            let bytes = range.runs[first...].reduce(0) { $0 + $1.extent.diskBytes }
            var merge = Merge(
                kind: kind, ranges: number..<number + 1, firstRun: first, inputBytes: bytes,
                outputBytes: isWhole ? min(bytes, range.weight - range.deadBytes + Extent.alignment) : bytes,
                urgency: isFull ? range.deadBytes : range.runs.count, work: work)
            if isWhole, !isFull, number > 0, merges.last?.ranges.upperBound != number,
                obstacles[id] == nil, obstacles[RangeID(kind: kind, lower: tree.ranges[number - 1].lower)] == nil,
                case let neighbour = tree.ranges[number - 1].runBytes, merge.outputBytes + neighbour < rangeBytes / 2
            {
                merge.ranges = number - 1..<number + 1
                merge.inputBytes += neighbour
                merge.outputBytes += neighbour
            }
            merges.append(merge)
        }
        return merges
    }

    private func firstRun(of range: KeyRange, _ id: RangeID, rangeBytes: Int) -> (Int, KeyWork)? {
        switch obstacles[id] {
        case .setAside(let runs)?:
            firstOfSimilarRuns(Array(range.runs[(runs - 1)...])).map { ($0 + runs - 1, .mergeNewer(id)) }
        case .retry?: (0, .merge(id))
        case nil:
            (needsNewBase(range, rangeBytes: rangeBytes) ? 0 : firstOfSimilarRuns(range.runs)).map { ($0, .merge(id)) }
        }
    }

    private func needsNewBase(_ range: KeyRange, rangeBytes: Int) -> Bool {
        guard let base = range.runs.first else { return false }
        if compaction?.includes(range) == true || base.content.markers > 0 && !keepsMarkers { return true }
        guard range.runs.count > 1 else { return base.extent.bytes > 3 * rangeBytes && !isFull }
        // With one threshold for all, the ranges of an even load would fall due together.
        let percent = 35 + Int(XXH64.hash(range.lower, seed: base.extent.file) % 31)
        let hasGrown = (range.weight - base.weight) * 100 >= base.weight * percent || range.runBytes > 3 * rangeBytes
        let hasDeletions = range.runs[1...].reduce(0) { $0 + $1.content.rowsWithoutValue } * 8 >= base.content.rows
        return hasGrown || hasDeletions || isWorthReclaiming(range)
    }

    private func isWorthReclaiming(_ range: KeyRange) -> Bool {
        let deadBytes = range.deadBytes
        if isFull { return deadBytes >= max(Extent.alignment, range.runBytes / 64) }
        // Dead large values are freed for the price of rewriting the rows that point to the others.
        return deadBytes * 8 >= range.weight && (isIdle || deadBytes >= 4 * range.runBytes)
    }

    /// The oldest run after the base that its successors outweigh by far, so that a row is rewritten only a few times.
    private func firstOfSimilarRuns(_ runs: [Run]) -> Int? {
        if runs.count >= Self.runsPerRangeMax / 2 { return 1 }
        return runs.indices.dropFirst().dropLast(Self.similarRuns - 1).first { run in
            2 * runs[run].extent.diskBytes <= runs[(run + 1)...].reduce(0) { $0 + $1.extent.diskBytes }
        }
    }
}
