import NodeCore
import Wire

/// A walk over one span of a snapshot: range by range through a tree.
struct SnapshotCursor {
    private let snapshot: KeySnapshot
    private let span: WalkSpan
    private let kind: TreeKind
    private let options: WalkOptions
    private var range: Int
    private var rows: MergedRuns
    /// Nil at the end.
    private(set) var key: Key?

    init(_ snapshot: KeySnapshot, span: WalkSpan, options: WalkOptions) throws(StoreError) {
        var options = options
        let start: [UInt8]?
        switch span {
        case .keys(let lower, let upper, let isDescending):
            (kind, start, options.isDescending) = (.keys, isDescending ? upper : lower, isDescending)
        case .tokens(let places):
            kind = .digests
            start = withUnsafeBytes(of: TreeKind.digestPrefix(places.lowerBound).bigEndian) { Array($0) }
        }
        (self.snapshot, self.span, self.options) = (snapshot, span, options)
        let tree = snapshot.trees[kind]
        range = start?.withUnsafeBytes(tree.range) ?? tree.ranges.count - 1
        rows = try MergedRuns(tree.ranges[range].runs, files: snapshot.files, from: start, options: options)
        try findKey()
    }

    /// The state of `key`; empty for a marker.
    func state(omitsValue: Bool) throws(StoreError) -> RegisterState {
        guard let key, let row = rows.row, !rows.mayBeOutdated else { return .empty }
        guard kind == .digests, row.hasValue, !omitsValue else {
            return try snapshot.files.state(of: row, key: key, omitsValue: omitsValue, bypassesCache: options.isScrub)
        }
        guard let state = try snapshot.state(key, omitsValue: false) else {
            throw .corrupt("\(snapshot.files.folder): key \"\(key)\" has a digest and no row", key: key)
        }
        return state
    }

    mutating func advance() throws(StoreError) {
        guard key != nil else { return }
        try rows.advance()
        try findKey()
    }

    /// Moves past markers and the registers that were dead before a time, and examines at most `countMax` of them. Returns that number.
    mutating func skipDead(beforeMs: UInt64, countMax: Int) throws(StoreError) -> Int {
        var count = 0
        while key != nil {
            // Comparing a key with the span's end costs an allocation, so it is done only every so many rows.
            let (start, end) = (count, min(countMax, count + 128))
            while count < end, let row = rows.row, row.aliveUntilMs < beforeMs {
                try rows.advance()
                count += 1
            }
            guard count > start else { break }
            if count == end {
                count = min(countMax, count + (try rows.skipDeadBlocks(beforeMs: beforeMs, countMax: countMax - count)))
            }
            try findKey()
        }
        return count
    }

    private mutating func findKey() throws(StoreError) {
        let step = options.isDescending ? -1 : 1
        while rows.row == nil, snapshot.trees[kind].ranges.indices.contains(range + step) {
            range += step
            rows = try MergedRuns(snapshot.trees[kind].ranges[range].runs, files: snapshot.files, options: options)
        }
        let prefixBytes = kind == .digests ? TreeKind.digestPrefixBytes : 0
        let found = rows.row.map { Key(Array(UnsafeRawBufferPointer(rebasing: $0.key[prefixBytes...]))) }
        key = found.flatMap { span.contains($0) ? $0 : nil }
    }
}
