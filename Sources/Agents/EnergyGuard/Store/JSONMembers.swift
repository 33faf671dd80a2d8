import JSON

/// The members of a JSON object, for editing.
typealias JSONMembers = [String: JSONValue]

extension JSONValue {
    /// An object with its members in the order of their names.
    init(members: JSONMembers) throws(EnergyInputError) { try self.init(input: JSONWriter.bytes(of: members)) }

    /// Nil unless the value is an object.
    var members: JSONMembers? {
        guard case .object(let object) = self else { return nil }
        return Dictionary(object.members.map { ($0.name, $0.value) }) { $1 }
    }
}

extension JSONWriter {
    static func bytes(of members: JSONMembers) -> [UInt8] {
        var writer = JSONWriter()
        writer.write(members)
        return writer.bytes
    }

    private mutating func write(_ members: JSONMembers) {
        object {
            for (name, value) in members.sorted(by: { $0.key < $1.key }) {
                $0.name(name)
                $0.write(value)
            }
        }
    }

    private mutating func write(_ value: JSONValue) {
        switch value {
        case .null: null()
        case .bool(let flag): bool(flag)
        case .number(let number): raw(Array(number.text.utf8))
        case .string(let text): string(text)
        case .array(let elements): array { for element in elements { $0.write(element) } }
        case .object: write(value.members ?? [:])
        }
    }
}
