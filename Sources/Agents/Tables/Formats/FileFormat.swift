/// The kind of a file that ``TextEncoding`` has decoded, by its first bytes and never by its name.
package enum FileFormat: Sendable {
    case text
    case json
    case xml
    case zip

    /// Throws for an empty file, and for formats that are recognised but not read.
    package init(of source: ByteSource) throws(FileProblem) {
        let head = try source.read(at: 0, length: 4_096)
        if let known = Self.unreadable.first(where: { head.starts(with: $0.signature) }) {
            throw FileProblem(known.reason)
        }
        if head.starts(with: Self.zipSignature) {
            self = .zip
            return
        }
        let text = head.filter { $0 > 0x20 || $0 == 0 }
        guard !text.isEmpty || source.count > head.count else { throw FileProblem("the file is empty") }
        guard !text.contains(0) else {
            throw FileProblem(
                "the file is neither text nor an XLSX workbook; if it is UTF-16, name the encoding UTF-16LE")
        }
        let isJSON = text.starts(with: "{".utf8) || text.starts(with: "[{".utf8)
        self = isJSON ? .json : text.starts(with: "<".utf8) ? .xml : .text
    }

    static func isBinary(_ head: [UInt8]) -> Bool {
        head.starts(with: zipSignature) || unreadable.contains { head.starts(with: $0.signature) }
    }

    /// What a ZIP archive, such as a workbook, begins with.
    package static let zipSignature: [UInt8] = [0x50, 0x4B, 0x03, 0x04]

    private static let unreadable: [(signature: [UInt8], reason: String)] = [
        ([0x1F, 0x8B], "the file is compressed: unpack it with gunzip first"),
        (
            [0xD0, 0xCF, 0x11, 0xE0],
            "the file is an XLS workbook or has a password: save it as XLSX or CSV without one"
        ),
        (Array("%PDF".utf8), "the file is a PDF: ask for the data as CSV or XLSX"),
    ]
}
