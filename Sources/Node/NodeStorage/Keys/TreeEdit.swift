import NodeCore
import Wire

/// One flush, merge or count in the making: the trees after it, and how they differ from those in the catalog.
struct TreeEdit {
    /// A run with its place in the trees.
    struct Placed {
        let kind: TreeKind
        let lower: [UInt8]
        let run: Run
    }

    let files: RunFiles
    /// See `MergePolicy.keepsMarkers`.
    let keepsMarkers: Bool
    var progress: RunCatalog.Progress
    private(set) var trees: RunTrees
    /// New runs, and those whose tally has changed.
    private(set) var stored: [Placed] = []
    /// Runs and large values that the trees no longer refer to.
    private(set) var dead: [Extent] = []
    /// The result of a `ValueCensus`: dead bytes whose place in their file is unknown.
    var unclaimedBytes: [UInt64: Int] = [:]

    init(_ trees: RunTrees, progress: RunCatalog.Progress, files: RunFiles, keepsMarkers: Bool) {
        (self.trees, self.progress, self.files, self.keepsMarkers) = (trees, progress, files, keepsMarkers)
    }

    /// Makes a run the newest of a range, in the place of its runs from `first` on.
    mutating func place(_ run: Run?, in number: Int, of kind: TreeKind, replacingFrom first: Int? = nil) {
        guard let run else { return }
        var range = trees[kind].ranges[number]
        range.runs.replaceSubrange((first ?? range.runs.count)..., with: [run])
        trees[kind].replace(number..<number + 1, with: [range])
        stored.append(Placed(kind: kind, lower: range.lower, run: run))
    }

    // MARK: Merges

    /// Carries out a merge, which renumbers the later ranges. It copies the large values that lie in `sparseFiles`.
    ///
    /// Tombstones and expired values stay, because all replicas must agree before a key is forgotten.
    mutating func merge(_ merge: Merge, rangeBytes: Int, sparseFiles: Set<UInt64>, _ writer: inout RunWriter)
        throws(StoreError)
    {
        let ranges = trees[merge.kind].ranges[merge.ranges]
        let runs = ranges.flatMap { $0.runs[merge.firstRun...] }
        let isWhole = merge.firstRun == 0
        let pieces = max(1, (merge.outputBytes + rangeBytes / 2) / rangeBytes)
        // The margin keeps an estimate that is a little low from leaving a tiny last range.
        let splitBytes = isWhole ? max(rangeBytes / 2, merge.outputBytes / pieces * 9 / 8) : .max
        var rows = try MergedRuns(runs, files: files)
        var bases: [KeyRange] = []
        var lower = merge.ranges.lowerBound == 0 ? [] : ranges[merge.ranges.lowerBound].lower
        var tally = Tally()
        while let row = rows.row {
            if writer.runBytes >= splitBytes {
                bases.append(try endBase(of: merge.kind, lower: lower, tally: tally, &writer))
                (lower, tally) = (Array(row.key), Tally())
            }
            if let value = row.largeValue, sparseFiles.contains(value.extent.file) {
                try move(value, of: row, &writer)
            } else if !row.isMarker || !isWhole || keepsMarkers {
                try writer.append(row, token: merge.kind == .keys ? XXH64.hash(row.key) : nil)
            }
            tally += row.tally
            try rows.advance { if let value = $0.largeValue { dead.append(value.extent) } }
        }
        dead += runs.map(\.extent)
        if isWhole {
            bases.append(try endBase(of: merge.kind, lower: lower, tally: tally, &writer))
            trees[merge.kind].replace(merge.ranges, with: bases)
        } else {
            var run = try writer.endRun()
            let merged = KeyRange(lower: lower, runs: runs)
            run?.tally = merged.tally
            run?.isCounted = merged.isCounted
            place(run, in: merge.ranges.lowerBound, of: merge.kind, replacingFrom: merge.firstRun)
        }
    }

    private mutating func endBase(of kind: TreeKind, lower: [UInt8], tally: Tally, _ writer: inout RunWriter)
        throws(StoreError) -> KeyRange
    {
        guard var run = try writer.endRun() else { return KeyRange(lower: lower, runs: []) }
        (run.tally, run.isCounted) = (tally, true)
        stored.append(Placed(kind: kind, lower: lower, run: run))
        return KeyRange(lower: lower, runs: [run])
    }

    /// The checksum moves unverified, so damage goes along and is found by a reader.
    private mutating func move(_ value: LargeValue, of row: Row, _ writer: inout RunWriter) throws(StoreError) {
        let found = try files.read(0..<value.extent.bytes, of: value.extent)
        // An unreadable value stays where it is, because it may be the last copy.
        guard !found.hasBadPages else { return try writer.append(row, token: XXH64.hash(row.key)) }
        let bytes = found.bytes + repeatElement(0, count: value.extent.bytes - found.bytes.count)
        var state = RawBuffer()
        state.append(UnsafeRawBufferPointer(rebasing: row.state.dropLast(LargeValue.encodedBytes)))
        state.append(LargeValue(extent: try writer.append(largeValue: bytes), checksum: value.checksum))
        try writer.append(Row(key: row.key, state: state.bytes), token: XXH64.hash(row.key))
        dead.append(value.extent)
    }

    // MARK: Repairs

    /// Replaces all runs of a damaged range by one. Throws if that would lose a key.
    mutating func rewrite(range number: Int, of kind: TreeKind, by repair: RangeRepair, _ writer: inout RunWriter)
        throws(StoreError)
    {
        let range = trees[kind].ranges[number]
        var tally = Tally()
        let (lostKeys, deadValues) = try repair.resolve(range.runs, files: files) { row throws(StoreError) in
            try writer.append(row, token: kind == .keys ? XXH64.hash(row.key) : nil)
            tally += row.tally
        }
        guard lostKeys.isEmpty else { throw .io("a block in \(files.folder) has become unreadable again") }
        dead += deadValues + range.runs.map(\.extent)
        let base = try endBase(of: kind, lower: number == 0 ? [] : range.lower, tally: tally, &writer)
        trees[kind].replace(number..<number + 1, with: [base])
    }

    // MARK: Counts

    /// Makes the tally of a range of keys exact. It looks up only the keys that were flushed since the last count.
    mutating func count(range number: Int) throws(StoreError) {
        let range = trees.keys.ranges[number]
        guard var newest = range.runs.last else { return }
        let first = range.runs.lastIndex(where: \.isCounted).map { $0 + 1 } ?? 0
        var older = RunLookup(range.runs[..<first], files: files)
        var rows = try MergedRuns(range.runs[first...], files: files)
        var exact = range.runs[..<first].reduce(Tally()) { $0 + $1.tally }
        while let row = rows.row {
            exact += row.tally - (try older.find(row.key) { $0.tally } ?? .zero)
            try rows.advance()
        }
        (newest.tally, newest.isCounted) = (newest.tally + exact - range.tally, true)
        place(newest, in: number, of: .keys, replacingFrom: range.runs.count - 1)
    }
}
