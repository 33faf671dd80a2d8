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
        let content = try read(in: folder)
        do throws(WireError) {
            return try ByteReader.read(content[...]) { reader throws(WireError) in
                var batches: [RecordBatch] = []
                while reader.remaining > 0 { batches.append(try RecordBatch(from: &reader)) }
                return batches
            }
        } catch { throw .damaged(file: file, found: "\(error)") }
    }
}

extension ByteReader {
    /// Runs `body` with a reader of the bytes, which must not outlast it.
    static func read<Value>(
        _ bytes: ArraySlice<UInt8>, _ body: (inout ByteReader) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        let result: Result<Value, WireError> = bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            do throws(WireError) { return .success(try body(&reader)) } catch { return .failure(error) }
        }
        return try result.get()
    }
}
