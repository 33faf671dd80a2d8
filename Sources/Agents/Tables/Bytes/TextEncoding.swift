import Glibc

/// How the bytes of a file become UTF-8: as its byte order mark says, else as the user says, else unchanged.
package struct TextEncoding: Sendable {
    /// Bytes that the encoding does not have.
    package struct Mismatch: Error, CustomStringConvertible {
        /// The line and the encoding, in a sentence.
        package let reason: String
        /// The usual encodings that can read the word with those bytes, each with that word.
        package let readings: [(name: String, word: String)]
        fileprivate let flag: String?

        package var description: String {
            guard let flag else { return "\(reason): save the file as UTF-8" }
            let offers = readings.map { "\(flag) \($0.name) (\($0.word))" }
            return
                "\(reason): name the file's encoding with \(offers.isEmpty ? flag : offers.joined(separator: " or "))"
        }
    }

    /// The help of a flag that names the encoding.
    package static let help = "The encoding of a file that is not UTF-8 and has no byte order mark, as in windows-1252."
    /// For a file whose reader has no such flag.
    package static let unnamed = Self(name: nil, flag: nil)

    private static let marks: [(bytes: [UInt8], name: String)] = [
        ([0xEF, 0xBB, 0xBF], "UTF-8"), ([0xFF, 0xFE], "UTF-16LE"), ([0xFE, 0xFF], "UTF-16BE"),
    ]
    private static let usual = ["windows-1252", "windows-1250", "windows-1251", "cp932", "gb18030"]
    /// The bytes before and after an invalid one in which its word is sought.
    private static let wordReach = 24

    /// Nil unless the user has named one.
    package let name: String?
    private let flag: String?

    private init(name: String?, flag: String?) { (self.name, self.flag) = (name, flag) }

    /// Takes the value of a flag, which is nil if it was not given. Throws for a name that iconv does not know.
    package init(_ name: String?, flag: String = "--encoding") throws(FileProblem) {
        self.init(name: name, flag: flag)
        // A suffix such as `//IGNORE` would make iconv drop bytes.
        guard let name, name.isEmpty || name.contains("/") || Converter(from: name) == nil else { return }
        throw FileProblem(
            "\(flag) is an encoding that `iconv -l` lists, as in windows-1252; found \"\(name.prefix(40))\"")
    }

    /// Returns a text file as UTF-8 without a byte order mark, and an archive or another known binary format as it is.
    package func decode(_ source: ByteSource, progress: ByteSource.Progress = { _ in }) throws -> ByteSource {
        let head = try source.read(at: 0, length: 4)
        guard !FileFormat.isBinary(head) else { return source }
        let mark = Self.marks.first { head.starts(with: $0.bytes) }
        let (text, from) = (source.dropFirst(mark?.bytes.count ?? 0), mark?.name ?? name ?? "UTF-8")
        if from == "UTF-8" {
            try convert(text, from: from, isMarked: mark != nil, progress) { _ in }
            return text
        }
        guard text.count > ByteSource.chunkBytes * 16 else {
            var bytes: [UInt8] = []
            try convert(text, from: from, isMarked: mark != nil, progress) { bytes += $0 }
            return ByteSource(bytes)
        }
        let copy = try TemporaryFile()
        try convert(text, from: from, isMarked: mark != nil, progress) { try copy.append(Array($0)) }
        return copy.source
    }

    /// The same for a text that fits into memory.
    package func decode(_ bytes: [UInt8]) throws -> [UInt8] { try decode(ByteSource(bytes)).read(at: 0, length: .max) }

    private func convert(
        _ source: ByteSource, from name: String, isMarked: Bool, _ progress: ByteSource.Progress,
        _ write: (ArraySlice<UInt8>) throws -> Void
    ) throws {
        guard let converter = Converter(from: name) else { throw FileProblem("this system's iconv lacks \(name)") }
        var (offset, lineFeeds, returns) = (0, 0, 0)
        while offset < source.count {
            try progress(Double(offset) / Double(source.count))
            let (text, used) = converter.convert(try source.read(at: offset, length: ByteSource.chunkBytes))
            guard used > 0 else {
                // A byte order mark outranks the flag, so naming an encoding would not help.
                throw Mismatch(
                    reason: "line \(max(lineFeeds, returns) + 1) is not \(name)",
                    readings: isMarked ? [] : try Self.readings(in: source, at: offset), flag: isMarked ? nil : flag)
            }
            try write(text)
            lineFeeds += text.count { $0 == 0x0A }
            if lineFeeds == 0 { returns += text.count { $0 == 0x0D } }
            offset += used
        }
        try write(converter.convert([]).text)
    }

    private static func readings(in source: ByteSource, at offset: Int) throws -> [(name: String, word: String)] {
        let start = max(0, offset - wordReach)
        let bytes = try source.read(at: start, length: 2 * wordReach)
        let isLetter = { (byte: UInt8) in byte > 0x40 }
        let word = Array(
            bytes[..<(offset - start)].reversed().prefix(while: isLetter).reversed()
                + bytes[(offset - start)...].prefix(while: isLetter))
        return usual.compactMap { name in
            guard let (text, used) = Converter(from: name)?.convert(word), used > 0, used >= word.count - 1 else {
                return nil
            }
            let shown = String(decoding: text, as: UTF8.self)
            return shown.unicodeScalars.contains { $0.properties.generalCategory == .control } ? nil : (name, shown)
        }
    }
}

/// Owns a descriptor of iconv that converts to UTF-8.
private final class Converter {
    private let descriptor: iconv_t

    init?(from name: String) {
        guard let descriptor = iconv_open("UTF-8", name), Int(bitPattern: descriptor) != -1 else { return nil }
        self.descriptor = descriptor
    }

    deinit { iconv_close(descriptor) }

    /// Converts up to the first character that is invalid or incomplete. No bytes flush a character that the encoding holds back.
    func convert(_ bytes: [UInt8]) -> (text: ArraySlice<UInt8>, used: Int) {
        var (bytes, left) = (bytes, bytes.count)
        let text = [UInt8](unsafeUninitializedCapacity: 3 * left + 16) { buffer, count in
            var target = UnsafeMutableRawPointer(buffer.baseAddress)?.assumingMemoryBound(to: CChar.self)
            var room = buffer.count
            bytes.withUnsafeMutableBytes {
                var next = $0.isEmpty ? nil : $0.baseAddress?.assumingMemoryBound(to: CChar.self)
                _ = iconv(descriptor, &next, &left, &target, &room)
            }
            count = buffer.count - room
        }
        return (text[...], bytes.count - left)
    }
}
