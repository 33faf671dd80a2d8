import CommandKit
import Wire

extension BackupManifest.Part {
    /// Reads the file from a backup's folder, and throws unless it is as it was written.
    func read(in folder: String) throws(BackupError) -> [UInt8] {
        let path = "\(folder)/\(file)"
        let content: [UInt8]
        do throws(FileError) { content = try Files.read(path, bytesMax: bytes) } catch {
            throw .damaged(file: path, found: error.reason)
        }
        guard content.count == bytes else {
            throw .damaged(file: path, found: "it has \(content.count) bytes of \(bytes)")
        }
        let found = Hex.fixed(XXH64.hash(content))
        guard found == checksum else {
            throw .damaged(file: path, found: "its checksum is \(found), and was \(checksum)")
        }
        return content
    }

    /// Reads a file of a log.
    func batches(in folder: String) throws(BackupError) -> [RecordBatch] {
        let result: Result<[RecordBatch], WireError> = try read(in: folder).withUnsafeBytes { bytes in
            do throws(WireError) {
                var reader = ByteReader(bytes)
                var batches: [RecordBatch] = []
                while reader.remaining > 0 { batches.append(try RecordBatch(from: &reader)) }
                return .success(batches)
            } catch { return .failure(error) }
        }
        do { return try result.get() } catch { throw .damaged(file: file, found: "\(error)") }
    }
}
