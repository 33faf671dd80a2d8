import CMinizip

/// A ZIP archive whose entries are inflated in chunks, within ``TableLimits/expandedBytes(ofArchiveBytes:)``.
package struct ZipArchive: Sendable {
    private struct Entry {
        var position: unz64_file_pos
        var size: Int
        /// See ``ZipArchive/zip64Fields(ofEntryAt:in:)``.
        var fields: [Int: UInt64]
    }

    private let source: ByteSource
    /// By path in small letters. A repeated name ends in the number of its entry.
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
                let start = Int(clamping: position.pos_in_zip_directory)
                let fields = try Self.zip64Fields(ofEntryAt: start, in: source)
                let size = Int(min(fields[start + Self.sizeOffset] ?? UInt64(info.uncompressed_size), 1 << 40))
                (total, count) = (total + size, count + 1)
                guard total <= limit else {
                    throw FileProblem(
                        "the file expands to more than \(limit >> 20) MiB, the limit for its size: unpack it, or save its table as CSV"
                    )
                }
                guard count <= TableLimits.archiveEntries else {
                    throw FileProblem("the archive has more than \(TableLimits.archiveEntries) entries")
                }
                var path = Self.path(name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)))
                while entries[path] != nil { path += " (\(count))" }
                entries[path] = Entry(position: position, size: size, fields: fields)
                status = unzGoToNextFile(handle)
            }
            guard status == UNZ_END_OF_LIST_OF_FILE else { throw Self.damaged }
        }
    }

    /// An archive does not name its code page, so a name that is not UTF-8 has its bytes beyond ASCII as `%e0`.
    private static func path(_ name: [UInt8]) -> String {
        if let text = String(validating: name, as: UTF8.self) { return text.lowercased() }
        let pieces: [String] = name.map { $0 < 0x80 ? String(Unicode.Scalar($0)) : "%" + String($0, radix: 16) }
        return pieces.joined().lowercased()
    }

    private static let sizeOffset = 24

    /// The values of an entry's Zip64 extra field, by the position in the file of the 32-bit placeholder that each stands for
    /// (APPNOTE 4.5.3). MiniZip 1.1 overlooks the field on 64-bit hosts, so it is given these values in place of the placeholders.
    private static func zip64Fields(ofEntryAt start: Int, in source: ByteSource) throws -> [Int: UInt64] {
        func number(_ bytes: ArraySlice<UInt8>) -> UInt64 { bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) } }
        let header = try source.read(at: start, length: 46)
        guard header.count == 46 else { throw damaged }
        let places = [sizeOffset, 20, 42].filter { number(header[$0..<$0 + 4]) == 0xFFFF_FFFF }
        guard !places.isEmpty else { return [:] }
        var extra = try source.read(
            at: start + 46 + Int(number(header[28..<30])), length: Int(number(header[30..<32])))[...]
        while extra.count >= 4, number(extra.prefix(2)) != 1 {
            extra = extra.dropFirst(4 + Int(number(extra.dropFirst(2).prefix(2))))
        }
        guard extra.count >= 4 + 8 * places.count else { throw damaged }
        return Dictionary(
            uniqueKeysWithValues: places.enumerated().map {
                (start + $1, number(extra.dropFirst(4 + 8 * $0).prefix(8)))
            })
    }

    /// Whether the archive is an XLSX workbook.
    package var isWorkbook: Bool { contains("xl/workbook.xml") }

    /// The paths without folders, hidden files and the metadata that macOS adds.
    package var filePaths: [String] {
        paths.filter { !$0.hasSuffix("/") && !$0.hasPrefix("__macosx/") && $0.split(separator: "/").last?.first != "." }
    }

    /// Inflates an entry into a temporary file.
    package func extract(_ path: String, progress: ByteSource.Progress) throws -> ByteSource {
        let file = try TemporaryFile()
        try scan(path, progress: progress) { chunk in
            try file.append(chunk)
            return true
        }
        return file.source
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
        try Self.withHandle(source, fields: entry.fields) { handle in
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

        private let fields: [Int: UInt64]

        init(_ source: ByteSource, fields: [Int: UInt64]) { (self.source, self.fields) = (source, fields) }

        func read(length: Int) throws -> [UInt8] {
            var bytes = try source.read(at: offset, length: length)
            for (place, value) in fields where value < UInt32.max {
                for index in 0..<4 where bytes.indices.contains(place + index - offset) {
                    bytes[place + index - offset] = UInt8(truncatingIfNeeded: value >> (8 * index))
                }
            }
            return bytes
        }

        static func at(_ pointer: UnsafeMutableRawPointer?) -> Stream? {
            pointer.map { Unmanaged<Stream>.fromOpaque($0).takeUnretainedValue() }
        }
    }

    private static func withHandle(_ source: ByteSource, fields: [Int: UInt64] = [:], _ body: (unzFile) throws -> Void)
        throws
    {
        let stream = Unmanaged.passRetained(Stream(source, fields: fields))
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
                let bytes = try? stream.read(length: Int(clamping: size))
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
