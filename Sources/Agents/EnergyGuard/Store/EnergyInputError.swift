import ApplicationKit
package import JSON

/// Why a body that should be readings, thresholds or an alert cannot be taken.
package enum EnergyInputError: Error, Equatable, CustomStringConvertible {
    /// It is not JSON; the text says where it stops being so.
    case malformed(String)
    /// It is JSON, but these fields cannot be accepted.
    case invalid([FieldError])

    /// One line for people.
    package var description: String {
        switch self {
        case .malformed(let detail): "not JSON: \(detail)"
        case .invalid(let problems): problems.summary
        }
    }
}

extension JSONValue {
    /// Parses a body, a record or a document. Throws ``EnergyInputError/malformed(_:)`` if it is not JSON.
    init(input bytes: [UInt8]) throws(EnergyInputError) {
        do { try self.init(parsing: bytes) } catch { throw .malformed(error.description) }
    }
}
