import Glibc

/// Bytes that are read in chunks from start to end.
package protocol ChunkSource {
    /// Passes the chunks to `body`, until it returns false.
    func scan(progress: ByteSource.Progress, _ body: ([UInt8]) throws -> Bool) throws
}

/// Bytes that can be read many times and from any offset: an array, or an open file.
package struct ByteSource: ChunkSource, Sendable {
    /// Receives the share of a file that has been read, from 0 to 1. It throws to cancel.
    package typealias Progress = (Double) throws -> Void

    private enum Storage {
        case memory([UInt8])
        case file(OpenFile)
    }

    static let chunkBytes = 1 << 18

    private let storage: Storage
    private var start = 0
    /// The length when the source was made. Bytes that are appended to a file later are not read.
    package private(set) var count: Int

    /// Reads from memory.
    package init(_ bytes: [UInt8]) { (storage, count) = (.memory(bytes), bytes.count) }

    init(_ file: OpenFile, count: Int) { (storage, self.count) = (.file(file), count) }

    /// Opens a file. A pipe is copied to a temporary file first.
    package init(path: String) throws(FileProblem) {
        let file = try OpenFile(open(path, O_RDONLY | O_CLOEXEC), doing: "open the file")
        var status = stat()
        if fstat(file.descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG {
            self.init(file, count: Int(status.st_size))
            return
        }
        let copy = try TemporaryFile()
        var chunk = [UInt8](repeating: 0, count: Self.chunkBytes)
        while true {
            let length = try OpenFile.retrying("read the file") { Glibc.read(file.descriptor, &chunk, chunk.count) }
            guard length > 0 else { break }
            try copy.append(piped: Array(chunk[..<length]))
        }
        self = copy.source
    }

    func dropFirst(_ length: Int) -> Self {
        var rest = self
        (rest.start, rest.count) = (start + length, count - length)
        return rest
    }

    /// Returns `length` bytes from an offset, or fewer at the end.
    package func read(at offset: Int, length: Int) throws(FileProblem) -> [UInt8] {
        let length = min(length, count - offset)
        guard offset >= 0, length > 0 else { return [] }
        switch storage {
        case .memory(let bytes): return Array(bytes[(start + offset)...].prefix(length))
        case .file(let file):
            var bytes = [UInt8](repeating: 0, count: length)
            var done = 0
            while done < length {
                let more = try OpenFile.retrying("read the file") {
                    bytes[done...].withUnsafeMutableBytes {
                        pread(file.descriptor, $0.baseAddress, $0.count, start + offset + done)
                    }
                }
                guard more > 0 else { throw FileProblem("the file became shorter while it was read") }
                done += more
            }
            return bytes
        }
    }

    /// Passes the bytes to `body` in chunks, until it returns false.
    package func scan(progress: Progress, _ body: ([UInt8]) throws -> Bool) throws {
        for offset in stride(from: 0, to: count, by: Self.chunkBytes) {
            try progress(Double(offset) / Double(count))
            guard try body(read(at: offset, length: Self.chunkBytes)) else { return }
        }
    }
}

/// Owns a file descriptor.
final class OpenFile: Sendable {
    let descriptor: Int32

    /// Takes the result of a system call that opens a file.
    init(_ descriptor: Int32, doing action: String) throws(FileProblem) {
        guard descriptor >= 0 else { throw Self.failure(action) }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Repeats a system call that a signal interrupts.
    static func retrying(_ action: String, _ call: () -> Int) throws(FileProblem) -> Int {
        while true {
            let result = call()
            if result >= 0 { return result }
            guard errno == EINTR else { throw failure(action) }
        }
    }

    private static func failure(_ action: String) -> FileProblem {
        FileProblem("cannot \(action): \(String(cString: strerror(errno)))")
    }
}
