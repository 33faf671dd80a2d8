import JSON

/// JSON for people and programs: names in lower case joined by `_`, members in the order of their names, one to a line.
package enum JSONText {
    /// Reads what `bytes` wrote.
    package static func decode<Value: Decodable>(_ type: Value.Type, _ bytes: [UInt8]) throws -> Value {
        try JSONDocument.decode(type, from: bytes, names: .snakeCase)
    }

    /// The text's bytes on one line, with its end.
    package static func line(_ value: some Encodable) -> [UInt8] { bytes(value, isIndented: false) }

    /// The text's bytes, with a line end.
    package static func bytes(_ value: some Encodable) -> [UInt8] {
        bytes(value, isIndented: true)
    }

    private static func bytes(_ value: some Encodable, isIndented: Bool) -> [UInt8] {
        // Only numbers that JSON does not have can fail, and nothing that is printed here holds any.
        guard let bytes = try? JSONDocument.encode(value, names: .snakeCase, isIndented: isIndented) else {
            return Array("{}\n".utf8)
        }
        return bytes + [0x0A]
    }
}
