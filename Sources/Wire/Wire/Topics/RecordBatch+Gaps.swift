/// A *gap* replaces neighbouring batches of one epoch that compaction has emptied (docs/internals/topics.md). Replicas join at different
/// times, so a gap is the only batch within which another replica's batch may begin or end.
extension RecordBatch {
    /// Marks a gap, together with producer 0. The lowest bit repeats `isPurged`, so that a log's index has all of a gap.
    private static let gapSequence: UInt64 = 1 << 62

    /// Whether a batch with these numbers is a gap.
    package static func isGap(producerID: UInt64, sequence: UInt64) -> Bool {
        producerID == 0 && sequence & ~1 == gapSequence
    }

    /// `sequence` is that of another gap, and the offsets must not be empty.
    package init(gapOver offsets: Range<Offset>, epoch: LogEpoch, appendedMs: UInt64, sequence: UInt64) {
        self.init(
            baseOffset: offsets.lowerBound, epoch: epoch, appendedMs: appendedMs, producerID: 0, sequence: sequence,
            count: UInt32(offsets.count), timestampMsMax: 0, codec: .none, isSparse: true, isPurged: sequence & 1 == 1,
            rawCount: 0, payload: [], checksum: nil)
    }

    /// Other empty batches still name their producer.
    package var isGap: Bool { Self.isGap(producerID: producerID, sequence: sequence) && payload.isEmpty }

    /// Returns the gap that replaces this batch and the next; nil unless both are empty and of one epoch.
    package func joined(with next: RecordBatch) -> RecordBatch? {
        guard payload.isEmpty, next.payload.isEmpty, endOffset == next.baseOffset, epoch == next.epoch,
            count <= .max - next.count
        else { return nil }
        return RecordBatch(
            gapOver: baseOffset..<next.endOffset, epoch: epoch, appendedMs: next.appendedMs,
            sequence: Self.gapSequence | (isPurged || next.isPurged ? 1 : 0))
    }

    /// Returns the part of a gap within some offsets. Any other batch stays whole, and so does a gap outside them.
    package func clipped(from start: Offset = 0, below limit: Offset = .max) -> RecordBatch {
        let (start, end) = (max(start, baseOffset), min(limit, endOffset))
        guard isGap, start < end else { return self }
        return RecordBatch(gapOver: start..<end, epoch: epoch, appendedMs: appendedMs, sequence: sequence)
    }

    /// Whether this is a gap that stands for another batch.
    package func covers(_ other: RecordBatch) -> Bool {
        isGap && epoch == other.epoch && baseOffset <= other.baseOffset && other.endOffset <= endOffset
    }
}
