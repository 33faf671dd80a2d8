/// How stored bytes stand in JSON, one rule for keys, records and events, in both directions:
///
/// - JSON stands as `value`, as it was written.
/// - Other bytes stand in base 64 as `value_base64`. Beside it `value` is the same as a string when they are UTF-8, else null.
/// - An event is one line, so there JSON with line breaks stands in both forms.
///
/// A write takes every form that a read gives, and stores the same bytes again.
package enum StoredValue {
    /// What `null` means where the value is not given in base 64 too.
    package enum Null: Sendable {
        /// The JSON value null.
        case value
        /// The empty value, as in a record that deletes its key. The JSON value null is then given in base 64 too.
        case empty
        /// That there is no value, as in a compare-and-set. The JSON value null is then given in base 64 too.
        case absent
    }

    /// The value that a program sees: JSON, or text as a string; nil for other bytes.
    package static func json(_ bytes: [UInt8]) -> JSONValue? {
        (try? JSONValue(parsing: bytes)) ?? String(validating: bytes, as: UTF8.self).map { .string($0) }
    }

    /// The most that the bytes take in JSON, without the names of the members. Only a long value is examined.
    package static func jsonBytesMax(of bytes: [UInt8]) -> Int {
        // An escape takes six bytes, and base 64 four for three.
        guard bytes.count > 256 else { return 8 * bytes.count + 4 }
        guard !JSONCheck.isValid(bytes) else { return hasLineBreak(bytes) ? bytes.count * 7 / 3 + 8 : bytes.count }
        let escaped = bytes.count { $0 < 0x20 || $0 == UInt8(ascii: "\"") || $0 == UInt8(ascii: "\\") }
        return bytes.count * 7 / 3 + 5 * escaped + 8
    }

    fileprivate static func hasLineBreak(_ bytes: [UInt8]) -> Bool { bytes.contains { $0 == 0x0A || $0 == 0x0D } }

    /// The name of the member that holds a value in base 64.
    package static func base64Name(_ name: String) -> String { "\(name)_base64" }
}

extension JSONWriter {
    /// Writes stored bytes as the members `name` and, where they need it, `name_base64`.
    package mutating func storedValue(_ bytes: [UInt8], name: String = "value", nullMeans: StoredValue.Null = .value) {
        self.name(name)
        if JSONCheck.isValid(bytes) {
            raw(bytes)
            let isNull = bytes.first { !JSONCharacters.isSpace($0) } == UInt8(ascii: "n")
            guard nullMeans != .value && isNull || losesLineBreaks && StoredValue.hasLineBreak(bytes) else { return }
        } else if nullMeans == .empty, bytes.isEmpty {
            return null()
        } else if let text = String(validating: bytes, as: UTF8.self) {
            string(text)
        } else {
            null()
        }
        member(StoredValue.base64Name(name), Base64.encode(bytes))
    }
}
