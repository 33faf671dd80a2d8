import Glibc
import NodeCore
package import Wire

/// The intact batches in the files of a quarantined log. Its index stayed in the node's database, so the files are searched.
package struct QuarantinedLog: Sendable {
    private struct Found {
        let path: String
        let place: BatchPlace
    }

    /// By the offset at which they begin, in order.
    private let batches: [Found]

    /// The logs of a quarantine; nil for a folder that has no topic files.
    package static func all(in folder: String) throws(DiskError) -> [PartitionID: QuarantinedLog]? {
        guard try PosixDirectory.exists(folder + "/logs") else { return nil }
        let ends = Quarantine(path: folder).ends?.ends
        var logs: [PartitionID: QuarantinedLog] = [:]
        for topic in try PosixDirectory.names(folder + "/logs") {
            guard let number = Hex.number(Substring(topic)) else { continue }
            for index in try PosixDirectory.names("\(folder)/logs/\(topic)").compactMap({ UInt32($0) }) {
                let id = PartitionID(topic: TopicID(number), index: index)
                logs[id] = try QuarantinedLog(id, in: folder, end: ends?[id]?.map(\.offset).max() ?? .max)
            }
        }
        return logs
    }

    private init(_ id: PartitionID, in folder: String, end: Offset) throws(DiskError) {
        let paths = LogPaths(directory: folder)
        var byBase: [Offset: Found] = [:]
        for name in try PosixDirectory.names(paths.partition(id)).compactMap({ LogFile(name: $0) }) {
            let file = try PosixFile(paths.file(id, name), O_RDONLY)
            defer { file.close() }
            let places = try file.read(at: 0, count: try file.count()).withUnsafeBytes { Self.search($0, of: name) }
            // Files keep batches that were cut off or compacted. A later epoch, and then a later file, has replaced them.
            for place in places where place.end <= end && place.epoch >= byBase[place.base]?.place.epoch ?? 0 {
                byBase[place.base] = Found(path: file.path, place: place)
            }
        }
        batches = byBase.values.sorted { $0.place.base < $1.place.base }
    }

    private static func search(_ bytes: UnsafeRawBufferPointer, of file: LogFile) -> [BatchPlace] {
        var places: [BatchPlace] = []
        // Retention leaves zeros before the first batch, whose offset may begin with zeros too.
        var position = max(0, (bytes.firstIndex { $0 != 0 } ?? bytes.count) - RecordBatch.headerBytes)
        while position + RecordBatch.headerBytes <= bytes.count {
            var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[position...]))
            guard let batch = try? RecordBatch(from: &reader), batch.isIntact else {
                position += 1
                continue
            }
            places.append(BatchPlace(of: batch, file: file, position: position))
            position += batch.encodedCount
        }
        // No checksum covers the offset, so a batch is left out when it does not stand in the gap that its neighbours leave for it.
        return places.indices.filter { index in
            guard index > 0, index + 1 < places.count else { return true }
            let (before, place, after) = (places[index - 1], places[index], places[index + 1])
            return place.base == before.end || after.base &- before.end != place.end - place.base
        }.map { places[$0] }
    }

    /// Reads the first intact batch that ends after an offset; nil for none.
    package func firstBatch(endingAfter offset: Offset) -> RecordBatch? {
        var (low, high) = (0, batches.count)
        while low < high {
            let middle = (low + high) / 2
            if batches[middle].place.end <= offset { low = middle + 1 } else { high = middle }
        }
        for found in batches[low...] where found.place.end > offset {
            guard let file = try? PosixFile(found.path, O_RDONLY) else { continue }
            defer { file.close() }
            let batch = (try? file.read(at: found.place.position, count: found.place.length))?.withUnsafeBytes {
                bytes in
                var reader = ByteReader(bytes)
                return try? RecordBatch(from: &reader)
            }
            if let batch, batch.isIntact { return batch }
        }
        return nil
    }
}
