import JSON
import Wire

extension FieldReader {
    /// The bytes that the members `name` and `name_base64` stand for; a problem is noted when there are none.
    mutating func storedValue(_ name: String, of body: [UInt8], nullMeans: StoredValue.Null = .value) -> [UInt8] {
        let base64Name = StoredValue.base64Name(name)
        guard has(base64Name) else {
            guard let member = object.member(name) else {
                add(name, "is missing; expected any JSON value, or \(base64Name)")
                return []
            }
            return nullMeans == .empty && member.value == .null ? [] : Array(body[member.range])
        }
        guard let bytes = base64(base64Name) else { return [] }
        // Bytes that are too long to be stored are not parsed.
        if has(name), bytes.count <= WireLimits.valueBytesMax, object[name] != StoredValue.json(bytes) {
            add(base64Name, "is another value than \"\(name)\": leave one of the two out")
        }
        return bytes
    }

    /// The bytes of a member in base 64.
    mutating func base64(_ name: String) -> [UInt8]? {
        if case .string(let text)? = object[name], let bytes = Base64.decode(text) { return bytes }
        add(name, "expected a string of base 64 (RFC 4648, section 4)")
        return nil
    }
}
