import CMinizip

/// A ZIP archive whose entries are inflated in chunks, within ``TableLimits/expandedBytes(ofArchiveBytes:)``.
package struct ZipArchive: Sendable {
    private struct Entry {
        var position: unz64_file_pos
        var size: Int
    }

    private let source: ByteSource
    private var entries: [String: Entry] = [:]

    /// Reads the archive's directory.
    package init(_ source: ByteSource) throws {
        self.source = source
        let limit = TableLimits.expandedBytes(ofArchiveBytes: source.count)
        try Self.withHandle(source) { handle in
            var (total, count, status) = (0, 0, unzGoToFirstFile(handle))
            while status == UNZ_OK {
                var (info, position) = (unz_file_info64(), unz64_file_pos())
                var name = [CChar](repeating: 0, count: 257)
                guard unzGetCurrentFileInfo64(handle, &info, &name, 256, nil, 0, nil, 0) == UNZ_OK,
                    unzGetFilePos64(handle, &position) == UNZ_OK
                else { throw Self.damaged }
                guard info.flag & 1 == 0 else { throw FileProblem("the file is encrypted: save it without a password") }
                let size = Int(min(info.uncompressed_size, 1 << 40))
                (total, count) = (total + size, count + 1)
                guard total <= limit else {
                    throw FileProblem(
                        "the file expands to more than \(limit >> 20) MiB, the limit for its size: save its table as CSV"
                    )
                }
                guard count <= TableLimits.archiveEntries else {
                    throw FileProblem("the archive has more than \(TableLimits.archiveEntries) entries")
                }
                let text = String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
                entries[text.lowercased()] = Entry(position: position, size: size)
                status = unzGoToNextFile(handle)
            }
            guard status == UNZ_END_OF_LIST_OF_FILE else { throw Self.damaged }
        }
    }

    /// The paths of all entries, in small letters and sorted.
    package var paths: [String] { entries.keys.sorted() }

    /// Whether an entry has this path, in any case.
    package func contains(_ path: String) -> Bool { entries[path.lowercased()] != nil }

    /// The inflated bytes of an entry.
    package func contents(of path: String) -> some ChunkSource { Contents(archive: self, path: path) }

    private struct Contents: ChunkSource {
        let archive: ZipArchive
        let path: String

        func scan(progress: ByteSource.Progress, _ body: ([UInt8]) throws -> Bool) throws {
            try archive.scan(path, progress: progress, body)
        }
    }

    /// MiniZip inflates no more than the directory declares, and the checksum then exposes an entry that is longer.
    private func scan(_ path: String, progress: ByteSource.Progress, _ body: ([UInt8]) throws -> Bool) throws {
        guard var entry = entries[path.lowercased()] else { throw FileProblem("the file is damaged: it lacks \(path)") }
        try Self.withHandle(source) { handle in
            guard unzGoToFilePos64(handle, &entry.position) == UNZ_OK, unzOpenCurrentFile(handle) == UNZ_OK else {
                throw Self.damaged
            }
            var chunk = [UInt8](repeating: 0, count: 1 << 16)
            var done = 0
            while case let length = Int(unzReadCurrentFile(handle, &chunk, UInt32(chunk.count))), length != 0 {
                guard length > 0, done + length <= entry.size else { throw Self.damaged }
                try progress(Double(done) / Double(entry.size))
                done += length
                guard try body(Array(chunk[..<length])) else { return }
            }
            guard done == entry.size, unzCloseCurrentFile(handle) == UNZ_OK else { throw Self.damaged }
        }
    }

    private static let damaged = FileProblem("the file is damaged: its compressed data does not match its directory")

    /// The file that MiniZip's callbacks read.
    private final class Stream {
        let source: ByteSource
        var offset = 0

        init(_ source: ByteSource) { self.source = source }

        static func at(_ pointer: UnsafeMutableRawPointer?) -> Stream? {
            pointer.map { Unmanaged<Stream>.fromOpaque($0).takeUnretainedValue() }
        }
    }

    private static func withHandle(_ source: ByteSource, _ body: (unzFile) throws -> Void) throws {
        let stream = Unmanaged.passRetained(Stream(source))
        defer { stream.release() }
        var functions = zlib_filefunc64_def()
        functions.opaque = stream.toOpaque()
        functions.zopen64_file = { opaque, _, _ in opaque }
        functions.zclose_file = { _, _ in 0 }
        functions.zerror_file = { _, _ in 0 }
        functions.ztell64_file = { opaque, _ in ZPOS64_T(Stream.at(opaque)?.offset ?? 0) }
        functions.zseek64_file = { opaque, _, distance, origin in
            guard let stream = Stream.at(opaque), distance <= stream.source.count else { return -1 }
            let base =
                origin == ZLIB_FILEFUNC_SEEK_END
                ? stream.source.count : origin == ZLIB_FILEFUNC_SEEK_CUR ? stream.offset : 0
            stream.offset = base + Int(distance)
            return 0
        }
        functions.zread_file = { opaque, _, buffer, size in
            guard let stream = Stream.at(opaque), let buffer,
                let bytes = try? stream.source.read(at: stream.offset, length: Int(clamping: size))
            else { return 0 }
            buffer.copyMemory(from: bytes, byteCount: bytes.count)
            stream.offset += bytes.count
            return uLong(bytes.count)
        }
        guard let handle = unzOpen2_64("", &functions) else {
            throw FileProblem.truncated("the directory at the end of the archive is missing")
        }
        defer { unzClose(handle) }
        try body(handle)
    }
}
