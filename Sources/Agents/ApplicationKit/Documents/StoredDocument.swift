import Glibc
import JSON
package import Wire

/// A value that an application stores under one key. A `Codable` type only declares the conformance.
///
/// The member `version` of the stored JSON object numbers its format, and counts as 1 if it is absent.
package protocol StoredDocument: Sendable {
    /// The latest format that this release reads.
    static var formatVersion: Int { get }
    /// Parses a document of ``formatVersion`` or of an earlier format.
    init(storedBytes: [UInt8]) throws
    /// The value of the key. Throws for a number that is not finite.
    func storedBytes() throws -> [UInt8]
    /// False for a key that a scan meets but other programs own. Its value is not damaged if it is something else.
    static func isExpected(at key: Key) -> Bool
}

extension StoredDocument {
    /// The first format.
    package static var formatVersion: Int { 1 }

    /// Every key that is read as this type must hold one.
    package static func isExpected(at key: Key) -> Bool { true }

    /// Parses a key's value. The error tells a later format from damage.
    package static func decode(_ bytes: [UInt8], at key: Key) throws(DocumentError) -> Self {
        try StoredJSON.requireFormat(of: bytes, at: key, upTo: formatVersion)
        do { return try Self(storedBytes: bytes) } catch { throw DocumentError(key: key.description, cause: error) }
    }
}

extension StoredDocument where Self: Decodable {
    /// Decodes JSON.
    package init(storedBytes: [UInt8]) throws { self = try JSONDocument.decode(Self.self, from: storedBytes) }
}

extension StoredDocument where Self: Encodable {
    /// JSON with sorted members, so that equal documents are equal bytes.
    package func storedBytes() throws -> [UInt8] { try JSONDocument.encode(self) }
}

extension StoredJSON {
    private static let restOfName = Array(#"ersion""#.utf8)

    /// Throws if the document's `version` is above `known`, whatever its other members are.
    static func requireFormat(of bytes: [UInt8], at key: Key, upTo known: Int) throws(DocumentError) {
        struct Header: Decodable { let version: Int }
        guard mentionsVersion(above: known, in: bytes),
            let version = try? JSONDocument.decode(Header.self, from: bytes).version, version > known
        else { return }
        throw DocumentError(key: key.description, laterVersion: version)
    }

    /// Whether any member `version`, at any depth, is above `known`. This search spares most documents a second parse.
    ///
    /// Members are sorted, so `version` is rarely at the start. `memchr` skips to each `v`, of which a document has few.
    private static func mentionsVersion(above known: Int, in bytes: [UInt8]) -> Bool {
        bytes.withUnsafeBytes { buffer in
            var rest = buffer
            while let start = rest.baseAddress, let found = memchr(start, Int32(UInt8(ascii: "v")), rest.count) {
                rest = UnsafeRawBufferPointer(rebasing: rest[(UnsafeRawPointer(found) - start + 1)...])
                guard rest.starts(with: restOfName) else { continue }
                let digits = rest.dropFirst(restOfName.count).drop { $0 == UInt8(ascii: ":") || $0 <= 0x20 }
                    .prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
                if Int(String(decoding: digits, as: UTF8.self)) ?? 0 > known { return true }
            }
            return false
        }
    }
}
