import Tables
import Testing

struct TextEncodingTests {
    /// `Łódź` in Windows-1250.
    private static let polish = Array("place\r\nx\r\n".utf8) + [0xA3, 0xF3, 0x64, 0x9F] + Array(";1\r\n".utf8)

    private func text(_ bytes: [UInt8], _ name: String? = nil) throws -> String {
        String(decoding: try TextEncoding(name).decode(bytes), as: UTF8.self)
    }

    @Test func `invalid UTF-8 is refused with its line and with encodings that read it`() throws {
        let mismatch = try #require(throws: TextEncoding.Mismatch.self) { try text(Self.polish) }
        #expect(mismatch.description.hasPrefix("line 3 is not UTF-8"))
        #expect(mismatch.description.contains("--encoding windows-1252 (£ódŸ) or --encoding windows-1250 (Łódź)"))
        #expect(try text(Self.polish, "windows-1250") == "place\r\nx\r\nŁódź;1\r\n")
    }

    @Test func `a byte order mark outranks the flag, and UTF-16 without one needs it`() throws {
        #expect(try text([0xEF, 0xBB, 0xBF] + Array("é".utf8), "windows-1252") == "é")
        #expect(try text([0xFE, 0xFF, 0x01, 0x41], "windows-1252") == "Ł" && text([0x41, 0x01], "UTF-16LE") == "Ł")
    }

    @Test(arguments: ["", "klingon", "UTF-8//IGNORE"])
    func `a name that iconv lacks, or that would drop bytes, is refused`(name: String) {
        #expect(throws: FileProblem.self) { try TextEncoding(name) }
    }

    @Test func `a character may span chunks, but not the end of the file`() throws {
        let long = "a" + String(repeating: "€\n", count: 70_000)
        #expect(try text(Array(long.utf8)) == long)
        let mismatch = #expect(throws: TextEncoding.Mismatch.self) { try text(Array(long.utf8.dropLast(2))) }
        #expect(mismatch?.reason == "line 70000 is not UTF-8")
    }
}
