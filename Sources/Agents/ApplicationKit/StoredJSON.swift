import JSON

/// A stored document that is not what its key promises.
package struct DocumentError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The document's key.
    package var key: String
    /// What is wrong with it.
    package var problem: String
    /// Whether it is a file and not a document in the cluster; `key` is its path then.
    package var isFile: Bool
    /// Whether the document has a later format, and must therefore be preserved.
    package private(set) var isLaterVersion = false

    package init(key: String, problem: String, isFile: Bool = false) {
        self.key = key
        self.problem = problem
        self.isFile = isFile
    }

    /// The error of a document whose parser has thrown `cause`.
    init(key: String, cause: any Error) {
        let problem = (cause as? DocumentError)?.problem ?? (cause as? DecodingError).map(JSONDocument.problem)
        self.init(key: key, problem: problem ?? "\(cause)")
    }

    /// The error of an intact document that a later release has written.
    init(key: String, laterVersion: Int) {
        self.init(key: key, problem: "it has version \(laterVersion), which needs a later stormo")
        isLaterVersion = true
    }

    /// One line for people.
    package var description: String {
        if isLaterVersion { return "the document \(key) cannot be read: \(problem)" }
        return isFile
            ? "\(key): \(problem)" : "the document \(key) cannot be read: \(problem); correct it, or delete its key"
    }
}

/// The JSON documents that applications store in keys and records.
package enum StoredJSON {
    /// The document as JSON in UTF-8, members in the order of their names, so that equal documents are equal bytes.
    /// - Precondition: all its numbers are finite.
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
        do { return try JSONDocument.decode(type, from: bytes) } catch { throw DocumentError(key: key(), cause: error) }
    }
}
