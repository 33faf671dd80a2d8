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

    static func readability(at key: Key) -> UnreadableDocuments.Test { { (try? decode($0, at: key))?.key == key } }
}

extension Versioned where Value: FleetDocument {
    /// Parses a key's value. A document with another id counts as damaged.
    init(_ stored: VersionedValue, at key: Key) throws(DocumentError) {
        self.init(try Value.decode(stored.value, at: key), version: stored.version)
        guard value.key == key else { throw DocumentError(key: key.description, problem: "its id is \(value.id)") }
    }

    /// A stand-in for the stored value. This version has been parsed, so a change needs neither a read nor the bytes.
    var assumed: (Key, VersionedValue?) { (value.key, VersionedValue(value: [], version: version)) }

    /// Returns the document as an attempt of a change finds it.
    func current(in attempt: inout DocumentChange) async throws -> Versioned {
        guard let found = try await attempt.value(at: value.key) else { throw FleetStoreError.notFound("\(value.key)") }
        return found.version == version ? self : try Versioned(found, at: value.key)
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

/// Passes JSON that was parsed by hand to an encoder.
struct ParsedJSON: Encodable {
    let json: JSONValue

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch json {
        case .null: try container.encodeNil()
        case .bool(let flag): try container.encode(flag)
        case .number(let number): try container.encode(number.double)
        case .string(let text): try container.encode(text)
        case .array(let elements): try container.encode(elements.map(ParsedJSON.init))
        case .object(let object):
            let members = object.members.map { ($0.name, ParsedJSON(json: $0.value)) }
            try container.encode(Dictionary(uniqueKeysWithValues: members))
        }
    }
}
