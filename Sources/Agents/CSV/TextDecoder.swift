/// Converts a text file to UTF-8 in chunks, as people and spreadsheets save it.
///
/// UTF-16 is recognised by its first bytes. Anything else passes through without its byte order mark, and ``string(_:)`` decides
/// field by field between UTF-8 and Windows-1252, so no decision needs the whole file.
package struct TextDecoder: Sendable {
    private enum Encoding {
        case bytes
        case utf16(isLittleEndian: Bool)
    }

    private var encoding: Encoding?
    /// The start of a UTF-16 character that the previous chunk ended in.
    private var carried: [UInt8] = []

    package init() {}

    /// Converts the next chunk. The first chunk must hold the file's first four bytes.
    package mutating func decode(_ chunk: [UInt8]) -> [UInt8] {
        var bytes = chunk
        if encoding == nil {
            let (found, markLength) = Self.encoding(of: chunk)
            encoding = found
            bytes.removeFirst(markLength)
        }
        guard case .utf16(let isLittleEndian) = encoding else { return bytes }
        bytes = carried + bytes
        var units = stride(from: 0, to: bytes.count - 1, by: 2).map { place in
            let (first, second) = (UInt16(bytes[place]), UInt16(bytes[place + 1]))
            return isLittleEndian ? second << 8 | first : first << 8 | second
        }
        if let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
        carried = Array(bytes[(2 * units.count)...])
        return Array(String(decoding: units, as: UTF16.self).utf8)
    }

    /// Reads bytes as UTF-8, or as Windows-1252 if they are not valid UTF-8.
    package static func string(_ bytes: ArraySlice<UInt8>) -> String {
        bytes.withUnsafeBufferPointer { String(validating: $0, as: UTF8.self) }
            ?? String(String.UnicodeScalarView(bytes.map { windows1252[$0] ?? Unicode.Scalar($0) }))
    }

    private static func encoding(of head: [UInt8]) -> (Encoding, markLength: Int) {
        if head.starts(with: [0xEF, 0xBB, 0xBF]) { return (.bytes, 3) }
        if head.starts(with: [0xFF, 0xFE]) { return (.utf16(isLittleEndian: true), 2) }
        if head.starts(with: [0xFE, 0xFF]) { return (.utf16(isLittleEndian: false), 2) }
        return switch head.prefix(4).map({ $0 == 0 }) {
        case [false, true, false, true]: (.utf16(isLittleEndian: true), 0)
        case [true, false, true, false]: (.utf16(isLittleEndian: false), 0)
        default: (.bytes, 0)
        }
    }

    /// The bytes in which Windows-1252 differs from Latin-1.
    private static let windows1252: [UInt8: Unicode.Scalar] = [
        0x80: "€", 0x82: "‚", 0x83: "ƒ", 0x84: "„", 0x85: "…", 0x86: "†", 0x87: "‡", 0x88: "ˆ", 0x89: "‰", 0x8A: "Š",
        0x8B: "‹", 0x8C: "Œ", 0x8E: "Ž", 0x91: "‘", 0x92: "’", 0x93: "“", 0x94: "”", 0x95: "•", 0x96: "–", 0x97: "—",
        0x98: "˜", 0x99: "™", 0x9A: "š", 0x9B: "›", 0x9C: "œ", 0x9E: "ž", 0x9F: "Ÿ",
    ]
}
