import NodeCore
import Wire

/// Works out what the damaged blocks of one range held.
///
/// Both trees list the same registers with their ballots, so the other tree knows everything about the gaps except the values. A key
/// whose newest value lay in a gap is lost, and the range keeps its damaged runs until the core has written that key again.
struct RangeRepair {
    /// What the other tree knows of a key that a gap may hold.
    private struct Witness {
        /// As the damaged tree spells it.
        let key: [UInt8]
        /// The state without its value. Nil for a local key, which has no digest.
        let digest: [UInt8]?
    }

    private let kind: TreeKind
    private let gaps: [RunGap]
    private let mutation: StorageMutation?
    /// In key order once the search has ended. They stay true, because every later write lies in a run above the gaps.
    private var witnesses: [Witness] = []
    /// The number of the damaged range in a snapshot, and the ranges of the other tree that are still to be read.
    private var search: (snapshot: KeySnapshot, damaged: Int, left: Range<Int>)?

    var isSearching: Bool { search != nil }

    /// Reads a range to find its gaps. Local keys in them are dropped, except for `vitalKeys`.
    init(range: Int, of kind: TreeKind, in snapshot: KeySnapshot, vitalKeys: [Key], mutation: StorageMutation?)
        throws(StoreError)
    {
        var rows = try MergedRuns(
            snapshot.trees[kind].ranges[range].runs, files: snapshot.files, options: WalkOptions(skipsDamage: true))
        while rows.row != nil { try rows.advance() }
        (self.kind, self.mutation, gaps) = (kind, mutation, rows.gaps)
        guard !gaps.isEmpty else { return }
        search = (snapshot, range, snapshot.trees[kind.other].ranges.indices)
        for key in vitalKeys where kind == .keys && key.bytes.withUnsafeBytes(isSought) {
            witnesses.append(Witness(key: key.bytes, digest: nil))
        }
    }

    /// Reads the next range of the other tree. Throws `corrupt` if that is damaged too: a key may then be missing from both.
    mutating func continueSearch() throws(StoreError) {
        guard let snapshot = search?.snapshot, let range = search?.left.popFirst() else {
            search = nil
            return witnesses.sort { KeyOrder.precedes($0.key, $1.key) }
        }
        var rows = try MergedRuns(snapshot.trees[kind.other].ranges[range].runs, files: snapshot.files)
        var key = RawBuffer()
        while let row = rows.row {
            key.removeAll()
            if kind == .keys {
                key.append(UnsafeRawBufferPointer(rebasing: row.key[TreeKind.digestPrefixBytes...]))
            } else {
                key.append(TreeKind.digestPrefix(TokenOrder.place(XXH64.hash(row.key))).byteSwapped)
                key.append(row.key)
            }
            if !row.isMarker, kind == .keys || !row.isLocal, isSought(key.bytes) {
                witnesses.append(Witness(key: Array(key.bytes), digest: try row.digestState()))
            }
            try rows.advance()
        }
    }

    /// Passes the true newest rows of the range's present runs to `keep`, in order, and returns the lost keys and the large values
    /// of all other rows. Throws if the damage has spread since the search.
    func resolve(_ runs: [Run], files: RunFiles, keep: (Row) throws(StoreError) -> Void) throws(StoreError)
        -> (lostKeys: [Key], deadValues: [Extent])
    {
        var rows = try MergedRuns(runs, files: files, options: WalkOptions(skipsDamage: true))
        var (lostKeys, deadValues, waiting) = ([Key](), [Extent](), witnesses[...])
        func discard(_ row: Row) { if let value = row.largeValue { deadValues.append(value.extent) } }
        while rows.row != nil || !waiting.isEmpty {
            let order = rows.row.map { row in waiting.first?.key.withUnsafeBytes { KeyOrder.compare(row.key, $0) } ?? -1
            }
            var witness = order ?? 1 >= 0 ? waiting.popFirst() : nil
            if order ?? 1 <= 0, let row = rows.row {
                let isInDoubt = rows.mayBeOutdated && isInGap(row.key) && mutation != .repairKeepsOutdatedRows
                if try isInDoubt ? row.digestState() == witness?.digest : true {
                    if !row.isMarker { try keep(row) }
                    witness = nil
                } else {
                    discard(row)
                }
                try rows.advance(hidden: discard)
            }
            if let witness, try !restore(witness, to: keep) { lostKeys.append(Key(witness.key)) }
        }
        if let gap = rows.gaps.first(where: { found in !gaps.contains { $0.covers(found) } }) {
            throw .io("the damage in \(files.path(gap.run.extent.file)) has spread")
        }
        return (mutation == .repairDropsLostKeys ? [] : lostKeys, deadValues)
    }

    /// Returns false if the witness does not know the whole row.
    private func restore(_ witness: Witness, to keep: (Row) throws(StoreError) -> Void) throws(StoreError) -> Bool {
        guard let digest = witness.digest else { return false }
        let joined = witness.key + digest
        return try joined.span.bytes.withUnsafeBytes { bytes throws(StoreError) in
            let middle = witness.key.count
            let row = Row(key: .init(rebasing: bytes[..<middle]), state: .init(rebasing: bytes[middle...]))
            guard kind == .digests || !row.hasValue else { return false }
            try keep(row)
            return true
        }
    }

    private func isInGap(_ key: UnsafeRawBufferPointer) -> Bool { gaps.contains { $0.mayHold(key) } }

    private func isSought(_ key: UnsafeRawBufferPointer) -> Bool {
        isInGap(key) && search?.snapshot.trees[kind].range(of: key) == search?.damaged
    }
}

extension TreeKind {
    fileprivate var other: TreeKind { self == .keys ? .digests : .keys }
}

extension Row {
    /// Returns the state as the tree of digests stores it.
    fileprivate func digestState() throws(StoreError) -> [UInt8] {
        guard hasValue else { return Array(state) }
        guard let cell = try? decoded().accepted?.cell else { throw .corrupt("a row of a run cannot be decoded") }
        return [Kind.value.rawValue]
            + state.dropFirst().dropLast(largeValue == nil ? cell.contentBytes : LargeValue.encodedBytes)
    }
}
