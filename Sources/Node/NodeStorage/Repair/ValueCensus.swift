import NodeCore

/// Finds the space of large values whose rows lay in a damaged block, so that no merge has declared them dead.
struct ValueCensus {
    private let snapshot: KeySnapshot
    private var rangesLeft: Range<Int>
    /// By file. Later edits remove a value and its row together, so they do not change the result.
    private var unclaimedBytes: [UInt64: Int]

    /// Returns nil if the runs account for all live bytes of the files of values.
    init?(_ snapshot: KeySnapshot, space: RunSpace) {
        (self.snapshot, rangesLeft, unclaimedBytes) = (
            snapshot, snapshot.trees.keys.ranges.indices, space.liveValueBytes
        )
        let claimedBytes = snapshot.trees.keys.ranges.reduce(0) { $0 + $1.valueBytes }
        guard unclaimedBytes.values.reduce(0, +) > claimedBytes else { return nil }
    }

    /// Reads one range. After the last one, returns the bytes of each file that no row refers to.
    mutating func advance() throws(StoreError) -> [UInt64: Int]? {
        guard let range = rangesLeft.popFirst() else { return unclaimedBytes.filter { $0.value > 0 } }
        for run in snapshot.trees.keys.ranges[range].runs where run.content.valueBytes > 0 {
            var cursor = try RunCursor(run, files: snapshot.files)
            try cursor.seek(nil)
            while let row = cursor.row {
                if let extent = row.largeValue?.extent { unclaimedBytes[extent.file]? -= extent.diskBytes }
                try cursor.advance()
            }
        }
        return nil
    }
}
