import Glibc
import NodeCore
import Wire

/// The end of a batch. A log that has the same epoch at that offset has the same records up to there.
struct LogEnd: Hashable, Sendable {
    let offset: Offset
    let epoch: LogEpoch

    /// Whether a log has the records up to here, or retention has deleted them.
    func isCovered(by log: LogState) -> Bool {
        offset <= log.facts.firstOffset
            || offset <= log.endOffset && log.epochs.last { $0.start < offset }?.epoch == epoch
    }
}

/// The last batches of quarantined logs.
package struct LogEnds: Hashable, Sendable {
    /// By partition, the last batch of its newest files and of the journal.
    var ends: [PartitionID: [LogEnd]] = [:]

    /// As a file stores them.
    var encoded: [UInt8] {
        var writer = ByteWriter()
        for (partition, ends) in ends.sorted(by: { $0.key < $1.key }) {
            for end in ends {
                writer.integer(partition.topic.rawValue)
                writer.integer(partition.index)
                writer.integer(end.offset)
                writer.integer(end.epoch)
            }
        }
        return writer.bytes
    }
}

extension LogEnds {
    /// Reads `encoded`; nil for other bytes.
    init?(encoded: [UInt8]) {
        let isComplete = encoded.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            while reader.remaining > 0 {
                guard let topic: UInt64 = try? reader.integer("topic"),
                    let index: UInt32 = try? reader.integer("index"),
                    let offset: Offset = try? reader.integer("end"), let epoch: LogEpoch = try? reader.integer("epoch")
                else { return false }
                ends[PartitionID(topic: TopicID(topic), index: index), default: []]
                    .append(LogEnd(offset: offset, epoch: epoch))
            }
            return true
        }
        guard isComplete else { return nil }
    }

    /// Finds the ends in a data directory without its database; nil when a file cannot be read to its end.
    init?(scanning directory: String) {
        do {
            for topic in try PosixDirectory.names(directory + "/logs") {
                for index in try PosixDirectory.names("\(directory)/logs/\(topic)") {
                    guard let id = Hex.number(Substring(topic)), let number = UInt32(index),
                        let found = try Self.ends(ofFilesIn: "\(directory)/logs/\(topic)/\(index)")
                    else { return nil }
                    if !found.isEmpty { ends[PartitionID(topic: TopicID(id), index: number)] = found }
                }
            }
            try addEnds(ofJournalIn: directory)
        } catch { return nil }
    }

    private mutating func addEnds(ofJournalIn directory: String) throws {
        var journalled: [PartitionID: LogEnd] = [:]
        _ = try Journal.recover(
            disk: try PosixJournalDisk(directory: directory + "/journal"),
            limits: JournalLimits(segmentBytes: 0, segmentsMax: 0, saltSeed: 0), flushedUse: 0, mayHaveGaps: true
        ) { entry in
            switch entry {
            case .append(let partition, let batches):
                if let last = batches.last { journalled[partition] = LogEnd(offset: last.endOffset, epoch: last.epoch) }
            case .remove(let partition), .renew(let partition, _): journalled[partition] = nil
            default: break
            }
        }
        for (partition, end) in journalled { ends[partition, default: []].append(end) }
    }

    // The names of compacted files say nothing about their offsets, so each of them is read.
    private static func ends(ofFilesIn folder: String) throws(DiskError) -> [LogEnd]? {
        let files = try PosixDirectory.names(folder).compactMap { LogFile(name: $0) }
        var ends: [LogEnd] = []
        for name in files.filter({ !$0.isCompacted }).suffix(1) + files.filter(\.isCompacted) {
            let file = try PosixFile(folder + "/" + name.name, O_RDONLY)
            defer { file.close() }
            guard let end = try file.read(at: 0, count: try file.count()).withUnsafeBytes(end(ofFile:)) else {
                return nil
            }
            ends.append(end)
        }
        return ends
    }

    // Retention leaves zeros before the first batch, whose offset may begin with zeros too.
    private static func end(ofFile bytes: UnsafeRawBufferPointer) -> LogEnd? {
        guard let first = bytes.firstIndex(where: { $0 != 0 }) else { return nil }
        for start in max(0, first - RecordBatch.headerBytes)...first {
            var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[start...]))
            while let batch = try? RecordBatch(from: &reader), batch.isIntact {
                if reader.remaining == 0 { return LogEnd(offset: batch.endOffset, epoch: batch.epoch) }
            }
        }
        return nil
    }
}
