import CommandKit
import NodeCore
import Wire

/// Writes one partition's batches into as many files of a backup as they need.
struct LogParts {
    /// The size at which a file ends. One below half of it may be joined with later records.
    static let partBytes = 16 << 20

    private let writer: PartWriter
    private let progress: BackupProgress
    private var partition: BackupManifest.Partition
    private var planned: PlannedBatches
    private var bytes = ByteWriter()
    private var records: UInt64 = 0
    /// The last batch that is not in a file yet.
    private var last: RecordBatch?

    init(
        firstOffset: Offset, planned: PlannedBatches, writer: PartWriter,
        progress: BackupProgress
    ) {
        self.planned = planned
        self.writer = writer
        self.progress = progress
        partition = BackupManifest.Partition(firstOffset: firstOffset, highWatermark: firstOffset, parts: [])
    }

    /// Begins the log with files of the previous backup, up to the first damaged one. They have no planned batch.
    mutating func link(_ files: [BackupManifest.LogPart]) throws {
        for var file in files {
            guard let part = writer.keep(file.part, kind: "log") else { break }
            file.part = part
            partition.parts.append(file)
        }
        guard let first = partition.parts.first, let last = partition.parts.last else { return }
        (partition.firstOffset, partition.highWatermark) = (max(partition.firstOffset, first.from), last.end)
        if first.from < partition.firstOffset { try trimFirstFile() }
    }

    /// Retention cuts into the first file before nearly every backup, so it is written again only once half of it is deleted.
    private mutating func trimFirstFile() throws {
        let file = partition.parts[0]
        let living = try file.part.batches(in: writer.path).filter { $0.endOffset > partition.firstOffset }
        partition.firstOffset = living.first?.baseOffset ?? file.end
        guard 2 * living.reduce(0, { $0 + $1.encodedCount }) <= file.part.bytes else { return }
        var content = ByteWriter()
        for batch in living { batch.encode(into: &content) }
        partition.parts[0].from = partition.firstOffset
        partition.parts[0].part = try writer.write(content.bytes, kind: "log", items: file.end - partition.firstOffset)
    }

    /// The offset after the last batch.
    var end: Offset { partition.highWatermark }

    var isEmpty: Bool { last == nil && partition.parts.isEmpty }

    /// Appends the batch that begins at ``end``. The first batch may begin anywhere, and the log then begins there.
    mutating func append(_ batch: RecordBatch) throws {
        if isEmpty { partition.firstOffset = batch.baseOffset }
        planned.markFound(batch)
        batch.encode(into: &bytes)
        progress.add(records: UInt64(batch.count), bytes: batch.encodedCount)
        records += UInt64(batch.count)
        (partition.highWatermark, last) = (batch.endOffset, batch)
        if bytes.count >= Self.partBytes { try flush() }
    }

    /// Appends the planned batches that the log lacks, writes the last file, and returns the partition's entry of the manifest.
    mutating func finish() throws -> BackupManifest.Partition {
        try flush()
        for batch in planned.missingBatches(after: end) { try append(batch) }
        try flush()
        return partition
    }

    /// Joins the batches with each short file of up to twice their size, so that a log's short files are few.
    private mutating func flush() throws {
        guard let batch = last else { return }
        var (content, from) = (bytes.bytes, partition.parts.last?.end ?? partition.firstOffset)
        // No later backup can link a file with a planned batch, whose epoch is 0.
        while batch.epoch != 0, let older = partition.parts.last, older.part.bytes < Self.partBytes / 2,
            older.part.bytes <= 2 * content.count
        {
            (content, from) = (try older.part.read(in: writer.path) + content, older.from)
            records += partition.parts.removeLast().part.items
        }
        partition.parts.append(
            BackupManifest.LogPart(
                part: try writer.write(content, kind: "log", items: records), from: from, end: end,
                lastEpoch: UInt64(batch.epoch), lastChecksum: batch.checksum))
        bytes.removeAll()
        (records, last) = (0, nil)
    }
}
