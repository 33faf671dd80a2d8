import CommandKit
import NodeCore
import Wire

/// Writes one partition's batches into as many files of a backup as they need.
struct LogParts {
    /// Approximate size of one file. The next backup reads a log's last file again if it is smaller.
    static let partBytes = 16 << 20

    private let writer: PartWriter
    private let progress: BackupProgress
    private var partition: BackupManifest.Partition
    private var planned: PlannedBatches
    private var bytes = ByteWriter()
    private var records: UInt64 = 0
    /// The last batch that is not in a file yet.
    private var last: RecordBatch?

    /// `kept` are the log's first files, taken over from the previous backup. They end by `planned.searchStart`.
    init(
        firstOffset: Offset, kept: [BackupManifest.LogPart] = [], planned: PlannedBatches, writer: PartWriter,
        progress: BackupProgress
    ) {
        self.planned = planned
        self.writer = writer
        self.progress = progress
        partition = BackupManifest.Partition(
            firstOffset: kept.first?.from ?? firstOffset, highWatermark: kept.last?.end ?? firstOffset, parts: kept)
    }

    /// The offset after the last batch.
    var end: Offset { partition.highWatermark }

    var isEmpty: Bool { last == nil && partition.parts.isEmpty }

    /// Appends the batch that begins at ``end``. The first batch may begin anywhere, and the log then begins there.
    mutating func append(_ batch: RecordBatch) throws(FileError) {
        if isEmpty { partition.firstOffset = batch.baseOffset }
        planned.markFound(batch)
        batch.encode(into: &bytes)
        progress.add(records: UInt64(batch.count), bytes: batch.encodedCount)
        records += UInt64(batch.count)
        (partition.highWatermark, last) = (batch.endOffset, batch)
        if bytes.count >= Self.partBytes { try flush() }
    }

    /// Appends the planned batches that the log lacks, writes the last file, and returns the partition's entry of the manifest.
    mutating func finish() throws(FileError) -> BackupManifest.Partition {
        for batch in planned.missingBatches(after: end) { try append(batch) }
        try flush()
        return partition
    }

    private mutating func flush() throws(FileError) {
        guard let batch = last else { return }
        partition.parts.append(
            BackupManifest.LogPart(
                part: try writer.write(bytes.bytes, kind: "log", items: records),
                from: partition.parts.last?.end ?? partition.firstOffset, end: end, lastEpoch: UInt64(batch.epoch),
                lastChecksum: batch.checksum))
        bytes.removeAll()
        (records, last) = (0, nil)
    }
}
