import ApplicationKit
import JSON
import StormoClient
import Wire

/// A drone or a delivery: a document that is stored under its own id.
protocol FleetDocument: StoredDocument {
    static var keyPrefix: String { get }
    var id: String { get }
}

extension FleetDocument {
    var key: Key { Key(Self.keyPrefix + id) }
}

extension Versioned where Value: FleetDocument {
    /// Parses a key's value. A document with another id counts as damaged.
    init(_ stored: VersionedValue, at key: Key) throws(DocumentError) {
        self.init(try Value.decode(stored.value, at: key), version: stored.version)
        guard value.key == key else { throw DocumentError(key: key.description, problem: "its id is \(value.id)") }
    }
}

extension FieldReader {
    /// Parses a JSON object and returns the result of `read`. The error lists every bad member.
    static func parse<Value>(_ bytes: [UInt8], _ read: (inout FieldReader) -> Value?) throws -> Value {
        let json = try JSONValue(parsing: bytes)
        guard case .object(let object) = json else {
            throw DocumentError(key: "", problem: "expected an object, found \(json.kind)")
        }
        var fields = FieldReader(object)
        guard let value = read(&fields), fields.errors.isEmpty else {
            throw DocumentError(key: "", problem: fields.errors.summary)
        }
        return value
    }
}
