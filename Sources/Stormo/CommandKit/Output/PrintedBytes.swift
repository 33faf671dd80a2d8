import JSON
import Wire

/// What is wrong with a document that was read.
package struct MalformedDocument: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    package init(description: String) { self.description = description }

    /// What a decoder has found, in a few words.
    package static func reason(_ error: any Error) -> String {
        switch error as? DecodingError {
        case .typeMismatch(_, let context), .valueNotFound(_, let context):
            "\(context.codingPath.map(\.stringValue).joined(separator: ".")): \(context.debugDescription)"
        case .keyNotFound(let key, _): "\(key.stringValue) is missing"
        case .dataCorrupted, nil, .some: "it is not JSON"
        }
    }
}

/// Bytes in documents and tables.
package enum PrintedBytes {
    /// Bytes as members of a JSON document: as text when they are UTF-8, else in base 64 under another name.
    package static func split(_ bytes: [UInt8]) -> (text: String?, base64: String?) {
        if let text = String(validating: bytes, as: UTF8.self) { return (text, nil) }
        return (nil, Base64.encode(bytes))
    }

    /// The bytes of such members; nil when there are none. `name` is what a problem calls them.
    package static func joined(_ text: String?, _ base64: String?, _ name: String) throws(MalformedDocument) -> [UInt8]?
    {
        switch (text, base64) {
        case (let text?, nil): return Array(text.utf8)
        case (nil, let base64?):
            guard let bytes = Base64.decode(base64) else {
                throw MalformedDocument(description: "has a \(name) that is not base 64 (RFC 4648, section 4)")
            }
            return bytes
        case (nil, nil): return nil
        default: throw MalformedDocument(description: "has its \(name) twice, as text and in base 64")
        }
    }

    /// Bytes on one line of text for people: line ends, tabs, other control characters and what is not UTF-8 are written as
    /// `\n`, `\t` or `\x1B`.
    package static func line(_ bytes: [UInt8]) -> String {
        guard !bytes.allSatisfy({ (0x20..<0x7F).contains($0) }) else { return String(decoding: bytes, as: UTF8.self) }
        return text(bytes) { isControl($0) ? escaped($0.utf8) : nil }
    }

    /// Decodes UTF-8, escaping invalid bytes and substituting each character for which `replacement` returns a text.
    package static func text(_ bytes: [UInt8], replacement: (Unicode.Scalar) -> String?) -> String {
        var line = ""
        var rest = bytes.makeIterator()
        var at = 0
        var parser = Unicode.UTF8.ForwardParser()
        while true {
            switch parser.parseScalar(from: &rest) {
            case .valid(let encoded):
                let scalar = Unicode.UTF8.decode(encoded)
                line += replacement(scalar) ?? String(scalar)
                at += encoded.count
            case .error(let length):
                line += escaped(bytes[at..<at + length])
                at += length
            case .emptyInput: return line
            }
        }
    }

    /// The bytes of a text that somebody has typed, in which `\xNN` stands for a byte as ``line(_:)`` prints it.
    package static func typed(_ text: String) -> [UInt8] {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let first = rest.first {
            if rest.starts(with: "\\x".utf8),
                let byte = Hex.bytes(String(decoding: rest.dropFirst(2).prefix(2), as: UTF8.self)),
                byte.count == 1
            {
                bytes += byte
                rest = rest.dropFirst(4)
            } else {
                bytes.append(first)
                rest = rest.dropFirst()
            }
        }
        return bytes
    }

    /// Whether a character is a C0 or C1 control, DEL, or a line or paragraph separator.
    static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: true
        default: false
        }
    }

    /// Writes each byte as `\t`, `\n`, `\r` or `\xNN`.
    static func escaped(_ bytes: some Sequence<UInt8>) -> String {
        bytes.map { byte in
            switch byte {
            case 0x09: "\\t"
            case 0x0A: "\\n"
            case 0x0D: "\\r"
            default: "\\x\(byte < 0x10 ? "0" : "")\(String(byte, radix: 16, uppercase: true))"
            }
        }.joined()
    }
}
