import JSON
import Wire

/// A stored document that is not what its key promises.
package struct DocumentError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The document's key.
    package var key: String
    /// What is wrong with it.
    package var problem: String
    /// Whether it is a file and not a document in the cluster; `key` is its path then.
    package var isFile = false

    /// One line for people.
    package var description: String {
        isFile
            ? "\(key): \(problem)" : "the document \(key) cannot be read: \(problem); correct it, or delete its key"
    }
}

/// Documents as JSON bytes.
package enum FleetJSON {
    /// The document as JSON in UTF-8, members in the order of their names, so that equal documents are equal bytes.
    package static func encode(_ document: some Encodable) -> [UInt8] {
        // Documents hold finite numbers and text only; an encoder that fails on those is broken, not the input.
        guard let bytes = try? JSONDocument.encode(document) else {
            preconditionFailure("a \(type(of: document)) holds a number that JSON has no text for")
        }
        return bytes
    }

    /// Reads a document back; `key` is named in the error.
    package static func decode<Document: Decodable>(
        _ type: Document.Type, from bytes: [UInt8], key: @autoclosure () -> String
    ) throws(DocumentError) -> Document {
        do {
            return try JSONDocument.decode(type, from: bytes)
        } catch let error as DecodingError {
            throw DocumentError(key: key(), problem: JSONDocument.problem(error))
        } catch {
            throw DocumentError(key: key(), problem: "\(error)")
        }
    }
}

/// A moment as RFC 3339 text in a document.
package struct Moment: Codable, Sendable, Hashable {
    /// Milliseconds since 1970.
    package var milliseconds: Int64

    /// The moment so many milliseconds after 1970 began.
    package init(_ milliseconds: Int64) {
        self.milliseconds = milliseconds
    }

    /// Reads the text.
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let value = Timestamp.milliseconds(rfc3339: text) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "\"\(text)\" is no RFC 3339 time")
        }
        milliseconds = Int64(value)
    }

    /// Writes the text.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(Timestamp.rfc3339(milliseconds: UInt64(max(0, milliseconds))))
    }
}

extension Double {
    /// The number with so many decimals: documents say no more than is known.
    func rounded(decimals: Int) -> Double {
        var factor = 1.0
        for _ in 0..<decimals { factor *= 10 }
        return (self * factor).rounded() / factor
    }
}
