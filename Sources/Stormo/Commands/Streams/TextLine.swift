import CommandKit

/// A line of a text file as editors and spreadsheets save it.
enum TextLine {
    private static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// Removes a leading UTF-8 byte order mark and the carriage return of a CR LF line end. Any line may have the mark,
    /// because files get concatenated.
    static func content(_ line: [UInt8]) -> [UInt8] {
        let start = line.starts(with: byteOrderMark) ? byteOrderMark.count : 0
        return Array(line.dropFirst(start).dropLast(line.last == 0x0D ? 1 : 0))
    }

    /// Whether the line has nothing but spaces, tabs and carriage returns.
    static func isBlank(_ line: [UInt8]) -> Bool { content(line).allSatisfy { $0 == 0x20 || $0 == 0x09 || $0 == 0x0D } }

    /// Throws when the first line of an input shows a format that has to be converted before it can be read by lines.
    /// - Parameter marker: bytes that every line of the input contains. If they occur between all carriage returns, those are
    ///   line ends.
    static func checkFirst(_ line: [UInt8], marker: [UInt8]? = nil) throws(MalformedDocument) {
        if line.starts(with: [0xFF, 0xFE]) || line.starts(with: [0xFE, 0xFF]) {
            throw MalformedDocument(description: "is UTF-16: convert the input with 'iconv -f UTF-16 -t UTF-8'")
        }
        if line.starts(with: [0x1F, 0x8B, 0x08]) {
            throw MalformedDocument(description: "is compressed: unpack the input with gunzip")
        }
        let pieces = line.split(separator: 0x0D)
        if let marker, pieces.count > 1, pieces.allSatisfy({ $0.firstRange(of: marker) != nil }) {
            throw MalformedDocument(
                description: "has carriage returns as line ends: convert the input with tr '\\r' '\\n'")
        }
    }
}
