import NodeCore
import Wire

/// How runs are walked.
struct WalkOptions {
    var isDescending = false
    /// For a scrub, a repair and an offline salvage: a walk leaves out the keys that a damaged block may hold, instead of failing.
    var skipsDamage = false
    /// Whether a walk bypasses the page cache, and verifies a run's stored index and filter with its first block.
    var isScrub = false
}

/// A position among the rows of one run.
struct RunCursor {
    private static let readAheadBytesMax = 256 << 10

    private let run: Run
    private let files: RunFiles
    private let options: WalkOptions
    /// Nil when it is damaged and skipped.
    private let index: BlockIndex?
    private var block: RunBlock?
    private var blockNumber = -1
    private var rowNumber = 0
    /// Stored bytes of the run from `windowStart` on. The window doubles while the cursor reads forward without a gap.
    private var window: [UInt8] = []
    private var windowStart = 0
    private var skippedBlocks: Set<Int> = []
    /// Nil before the first `seek` and at the end. Valid until the cursor moves.
    private(set) var row: Row?

    init(_ run: Run, files: RunFiles, options: WalkOptions = WalkOptions()) throws(StoreError) {
        (self.run, self.files, self.options) = (run, files, options)
        var index = run.index
        do throws(StoreError) { if index == nil { index = try files.readIndex(of: run) } } catch {
            guard options.skipsDamage, error.isDamage else { throw error }
        }
        self.index = index
    }

    /// Moves to the first row that is not before `bound`; when descending, to the last row before it. Nil is no bound.
    mutating func seek(_ bound: [UInt8]?) throws(StoreError) {
        guard let index else { return }
        try load(bound?.withUnsafeBytes(index.block) ?? (options.isDescending ? index.count - 1 : 0))
        rowNumber = bound?.withUnsafeBytes(firstRow) ?? (options.isDescending ? block?.count ?? 0 : 0)
        if !options.isDescending { rowNumber -= 1 }
        try advance()
    }

    /// Returns a key's row, and reads at most one block.
    mutating func find(_ key: UnsafeRawBufferPointer) throws(StoreError) -> Row? {
        guard let index else { return nil }
        try load(index.block(for: key))
        let number = firstRow(from: key)
        guard let block, number < block.count, KeyOrder.compare(block[number].key, key) == 0 else { return nil }
        return block[number]
    }

    mutating func advance() throws(StoreError) {
        let step = options.isDescending ? -1 : 1
        rowNumber += step
        while rowNumber < 0 || rowNumber >= block?.count ?? 0 {
            row = nil
            guard (0..<(index?.count ?? 0)).contains(blockNumber + step) else { return }
            try load(blockNumber + step)
            rowNumber = options.isDescending ? (block?.count ?? 0) - 1 : 0
        }
        row = block?[rowNumber]
    }

    /// Moves past the blocks that hold only rows which were dead before a time, but not past the place of `limit`. Returns the number
    /// of rows that it had to examine, which is about `countMax` at most. It skips nothing unless the run's index is in memory, because
    /// each page would examine the same blocks again.
    mutating func skipDeadBlocks(beforeMs: UInt64, upTo limit: UnsafeRawBufferPointer?, countMax: Int)
        throws(StoreError) -> Int
    {
        guard let index = run.index, row != nil else { return 0 }
        let (start, step) = (blockNumber, options.isDescending ? -1 : 1)
        let end = limit.map(index.block) ?? (options.isDescending ? -1 : index.count)
        var (number, examined) = (start, 0)
        while (end - number) * step > 0, examined < countMax {
            if index.lifetimes.aliveUntilMs(of: number) == nil {
                try load(number)
                guard let block else { break }
                let untilMs = (0..<block.count).reduce(0) { max($0, block[$1].aliveUntilMs) }
                index.lifetimes.record(aliveUntilMs: untilMs, of: number, among: index.count)
                examined += block.count
            }
            guard index.lifetimes.aliveUntilMs(of: number) ?? .max < beforeMs else { break }
            number += step
        }
        guard number != start else { return examined }
        row = nil
        guard (0..<index.count).contains(number) else { return examined }
        try load(number)
        rowNumber = options.isDescending ? block?.count ?? 0 : -1
        try advance()
        return examined
    }

    /// The damage that the cursor has passed.
    var gap: RunGap? {
        index != nil && skippedBlocks.isEmpty ? nil : RunGap(run: run, index: index, blocks: skippedBlocks)
    }

    private func firstRow(from key: UnsafeRawBufferPointer) -> Int {
        block.map { block in (0..<block.count).firstInOrder { KeyOrder.compare(block[$0].key, key) >= 0 } } ?? 0
    }

    private mutating func load(_ number: Int) throws(StoreError) {
        guard number != blockNumber, let place = index?.place(of: number) else { return }
        if options.isScrub, number == 0 { try files.scrubSummaries(of: run) }
        if place.lowerBound < windowStart || place.upperBound > windowStart + window.count {
            let ahead = number == blockNumber + 1 ? min(2 * window.count, Self.readAheadBytesMax) : 0
            let end = min(place.upperBound + ahead, run.indexPlace.lowerBound)
            window = try files.read(place.lowerBound..<end, of: run.extent, bypassesCache: options.isScrub).bytes
            windowStart = place.lowerBound
        }
        let loaded = window.withUnsafeBytes { bytes in
            let stored = bytes.dropFirst(place.lowerBound - windowStart).prefix(place.count)
            return RunBlock(stored: .init(rebasing: stored), seed: run.extent.seed(at: place.lowerBound))
        }
        if loaded == nil {
            // To go on would show an older version of a key as its newest.
            let error = files.reportDamage("block", of: run, at: place.lowerBound)
            guard options.skipsDamage else { throw error }
            skippedBlocks.insert(number)
        }
        (block, blockNumber) = (loaded, number)
    }
}

/// Finds the newest rows of keys among some runs. Keys that are asked for in order share their blocks.
struct RunLookup {
    private let runs: ArraySlice<Run>
    private let files: RunFiles
    private var cursors: [RunCursor?]

    /// `runs` begins with the oldest.
    init(_ runs: ArraySlice<Run>, files: RunFiles) {
        (self.runs, self.files) = (runs, files)
        cursors = Array(repeating: nil, count: runs.endIndex)
    }

    /// Returns what `read` makes of a key's newest row; nil when it has none.
    mutating func find<T>(_ key: UnsafeRawBufferPointer, _ read: (Row) throws(StoreError) -> T) throws(StoreError) -> T?
    {
        let token = XXH64.hash(key)
        for age in runs.indices.reversed() where runs[age].mayContain(token) {
            if cursors[age] == nil { cursors[age] = try RunCursor(runs[age], files: files) }
            guard let row = try cursors[age]?.find(key) else { continue }
            defer { withExtendedLifetime(cursors) {} }
            return try read(row)
        }
        return nil
    }
}
