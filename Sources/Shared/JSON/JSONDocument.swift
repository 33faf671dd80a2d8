import FoundationEssentials

/// Documents of `Codable` types as JSON in UTF-8.
package enum JSONDocument {
    /// What the members of a document are called.
    package enum Names: Sendable {
        /// As the type declares them.
        case asDeclared
        /// The same in lower case, the words joined by `_`.
        case snakeCase
    }

    /// The document's bytes, members in the order of their names, so that equal documents are equal bytes. Throws for
    /// numbers that JSON does not have.
    package static func encode(
        _ document: some Encodable, names: Names = .asDeclared, isIndented: Bool = false
    ) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        if isIndented { encoder.outputFormatting.insert(.prettyPrinted) }
        if names == .snakeCase { encoder.keyEncodingStrategy = .convertToSnakeCase }
        return Array(try encoder.encode(document))
    }

    /// Reads a document back. Throws `DecodingError`, or what the type itself throws.
    package static func decode<Document: Decodable>(
        _ type: Document.Type, from bytes: [UInt8], names: Names = .asDeclared
    ) throws -> Document {
        let decoder = JSONDecoder()
        if names == .snakeCase { decoder.keyDecodingStrategy = .convertFromSnakeCase }
        return try decoder.decode(type, from: Data(bytes))
    }

    /// What is wrong with a document that could not be read, beginning with the path to the member.
    package static func problem(_ error: DecodingError) -> String {
        func path(_ context: DecodingError.Context, _ last: (any CodingKey)? = nil) -> String {
            let keys = (context.codingPath + (last.map { [$0] } ?? [])).map(\.stringValue)
            return keys.isEmpty ? "the document" : keys.joined(separator: ".")
        }
        switch error {
        case .keyNotFound(let key, let context): return "\(path(context, key)) is missing"
        case .valueNotFound(_, let context): return "\(path(context)) is null"
        case .typeMismatch(let type, let context): return "\(path(context)) is not a \(type)"
        case .dataCorrupted(let context): return "\(path(context)): \(context.debugDescription)"
        @unknown default: return "\(error)"
        }
    }
}
