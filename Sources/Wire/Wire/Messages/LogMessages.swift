extension ProducerPosition {
    /// Bytes that it takes.
    package static let encodedBytes = 8 + 8 + 4 + 8 + 8

    /// The position that a batch leaves; nil for one whose producer does not number its batches.
    package init?(of batch: RecordBatch) {
        guard batch.producerID != 0 else { return nil }
        self.init(
            producerID: batch.producerID, sequence: batch.sequence, count: batch.count, baseOffset: batch.baseOffset,
            appendedMs: batch.appendedMs)
    }
}
