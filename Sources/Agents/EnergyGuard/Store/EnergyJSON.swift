import ApplicationKit
package import EnergyGuardRules
import JSON

/// Why a body that should be readings, thresholds or an alert cannot be taken.
package enum EnergyInputError: Error, Equatable, CustomStringConvertible {
    /// It is not JSON; the text says where it stops being so.
    case malformed(String)
    /// It is JSON, but these fields cannot be accepted.
    case invalid([FieldProblem])

    /// One line for people.
    package var description: String {
        switch self {
        case .malformed(let detail): "not JSON: \(detail)"
        case .invalid(let problems): problems.map(\.description).joined(separator: "; ")
        }
    }
}

/// JSON whose failures are ``EnergyInputError``s.
enum EnergyJSON {
    /// Bytes of a document; members in alphabetical order, so that equal documents are equal bytes.
    static func encode(_ value: some Encodable) throws -> [UInt8] {
        try JSONDocument.encode(value)
    }

    /// A document from bytes. Throws ``EnergyInputError/malformed(_:)`` for what is no JSON.
    static func decode<Value: Decodable>(_ type: Value.Type, _ bytes: [UInt8]) throws(EnergyInputError) -> Value {
        do { return try StoredJSON.decode(type, from: bytes, key: "") } catch { throw .malformed(error.problem) }
    }

    /// A value from bytes. Throws ``EnergyInputError/malformed(_:)`` for what is no JSON.
    static func value(_ bytes: [UInt8]) throws(EnergyInputError) -> JSONValue {
        do { return try JSONValue(parsing: bytes) } catch { throw .malformed(error.description) }
    }
}
