import Wire

/// What compaction has left of batches, until a flush has put it in their place. The entries do not overlap.
struct CompactedBatches: Sendable {
    /// By first offset, each with the memtable that holds it.
    private var entries: [Offset: (batch: RecordBatch, generation: UInt64)] = [:]
    /// The first offsets of the gaps among them, in order.
    private var gapStarts: [Offset] = []

    var isEmpty: Bool { entries.isEmpty }
    /// In no order.
    var batches: [RecordBatch] { entries.values.map(\.batch) }

    /// The batch that begins at an offset, or the gap that holds it.
    subscript(offset: Offset) -> RecordBatch? { entries[offset]?.batch ?? gap(holding: offset) }

    func gap(holding offset: Offset) -> RecordBatch? {
        let count = gapStarts.indices.firstInOrder { gapStarts[$0] > offset }
        guard count > 0, let gap = entries[gapStarts[count - 1]]?.batch, offset < gap.endOffset else { return nil }
        return gap
    }

    /// Replaces consecutive stored batches by what is left of them.
    func applied(to stored: [RecordBatch]) -> [RecordBatch] {
        guard !isEmpty else { return stored }
        var present: [RecordBatch] = []
        for batch in stored where batch.endOffset > present.last?.endOffset ?? 0 {
            let newer = self[batch.baseOffset].flatMap { $0.isSamePlace(as: batch) || $0.covers(batch) ? $0 : nil }
            present.append(newer ?? batch)
        }
        return present
    }

    mutating func insert(_ batch: RecordBatch, generation: UInt64 = 0) {
        let offsets = batch.baseOffset..<batch.endOffset
        let earlier = gap(holding: offsets.lowerBound)
        guard earlier.map(batch.covers) ?? true else { return }
        if batch.isGap {
            let added = (earlier?.endOffset ?? offsets.lowerBound)..<offsets.upperBound
            for offset in added.count < entries.count ? Array(added) : entries.keys.filter({ added.contains($0) }) {
                entries[offset] = nil
            }
            let first = gapStarts.indices.firstInOrder { gapStarts[$0] >= offsets.lowerBound }
            let end = gapStarts.indices.firstInOrder { gapStarts[$0] >= offsets.upperBound }
            gapStarts.replaceSubrange(first..<end, with: [offsets.lowerBound])
        }
        entries[offsets.lowerBound] = (batch, generation)
    }

    mutating func truncate(from offset: Offset) { keep { batch, _ in batch.endOffset <= offset } }

    mutating func removeFlushed(through flushed: UInt64) { keep { _, generation in generation > flushed } }

    private mutating func keep(where isKept: (RecordBatch, UInt64) -> Bool) {
        guard !isEmpty else { return }
        entries = entries.filter { isKept($0.value.batch, $0.value.generation) }
        gapStarts = gapStarts.filter { entries[$0] != nil }
    }
}
