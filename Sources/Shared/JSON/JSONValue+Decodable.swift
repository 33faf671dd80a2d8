extension JSONValue: Decodable {
    /// A member's name.
    private struct Name: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init?(stringValue: String) { self.stringValue = stringValue }

        init?(intValue: Int) { nil }
    }

    /// The value at which a decoder stands, for types that read it by a ``FieldReader``. Numbers are the nearest doubles.
    package init(from decoder: any Decoder) throws {
        if let container = try? decoder.container(keyedBy: Name.self) {
            self = .object(
                JSONObject(
                    try container.allKeys.map {
                        .init(
                            name: $0.stringValue, value: try container.decode(JSONValue.self, forKey: $0), range: 0..<0)
                    }))
            return
        }
        if var container = try? decoder.unkeyedContainer() {
            var elements: [JSONValue] = []
            while !container.isAtEnd { elements.append(try container.decode(JSONValue.self)) }
            self = .array(elements)
            return
        }
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let flag = try? container.decode(Bool.self) {
            self = .bool(flag)
        } else if let whole = try? container.decode(Int64.self) {
            self = .number(JSONNumber(checked: "\(whole)"))
        } else if let number = try? container.decode(Double.self) {
            self = .number(JSONNumber(checked: "\(number)"))
        } else {
            self = .string(try container.decode(String.self))
        }
    }
}
