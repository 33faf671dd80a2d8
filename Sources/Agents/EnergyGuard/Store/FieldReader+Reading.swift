import JSON

extension FieldReader {
    /// The members of a value; nil when it is no object.
    init?(_ value: JSONValue) {
        guard case .object(let object) = value else { return nil }
        self.init(object)
    }

    /// A moment in RFC 3339, as ms since 1970.
    mutating func timestamp(_ name: String) -> Int64? {
        guard let text = string(name) else { return nil }
        guard let milliseconds = EnergyTime.milliseconds(text) else {
            add(name, "expected an RFC 3339 time from 1970 on with its offset from UTC, found \"\(text.prefix(64))\"")
            return nil
        }
        return milliseconds
    }

    /// A whole number of any size.
    mutating func integer(_ name: String) -> Int? { whole(name, Int(-1 << 53)...Int(1 << 53)) }
}
