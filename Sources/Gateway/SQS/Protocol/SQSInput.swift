import JSON

/// A request's parameters, or a part of them, in either protocol. Unknown members are ignored.
enum SQSInput: Sendable {
    case json(JSONValue)
    case form(SQSForm)

    /// Parses a body of the JSON protocol.
    init(json body: [UInt8]) throws(SQSError) {
        var value: JSONValue?
        do {
            // A value takes at least two bytes, and many more in a tree.
            if try body.count <= 32 * SQSLimits.fieldsMax || JSONCheck.countValues(body) <= SQSLimits.fieldsMax {
                value = try JSONValue(parsing: body.isEmpty ? Array("{}".utf8) : body)
            }
        } catch { throw SQSError(.invalidParameterValue, "the body is not JSON: \(error)") }
        guard let value, case .object = value else {
            throw SQSError(
                .invalidParameterValue, "the body must be a JSON object of at most \(SQSLimits.fieldsMax) values")
        }
        self = .json(value)
    }

    func text(_ name: String) throws(SQSError) -> String? { try member(name)?.asText(name) }

    func requiredText(_ name: String) throws(SQSError) -> String {
        guard let text = try text(name), !text.isEmpty else { throw .missing(name) }
        return text
    }

    func integer(_ name: String, in range: ClosedRange<Int>) throws(SQSError) -> Int? {
        guard let text = try member(name)?.asScalar(name) else { return nil }
        guard let number = Int(text), range.contains(number) else {
            throw .invalid(name, expected: "\(range.lowerBound) to \(range.upperBound)", found: text)
        }
        return number
    }

    /// The list that JSON calls `name`, and whose fields in a form begin with `element`.
    func list(_ name: String, element: String) throws(SQSError) -> [SQSInput] {
        if case .form(let form) = self { return form.members[element]?.elements.map(SQSInput.form) ?? [] }
        guard let list = member(name) else { return [] }
        guard case .json(.array(let elements)) = list else { throw Self.wrongType(of: name, expected: "a list") }
        return elements.map(SQSInput.json)
    }

    func texts(_ name: String, element: String) throws(SQSError) -> [String] {
        try list(name, element: element).map { input throws(SQSError) in try input.asText(element) }
    }

    /// A map, which a form writes as a list of `key` and `Value`.
    func map(_ name: String, element: String, key: String = "Name") throws(SQSError) -> [(
        name: String, value: SQSInput
    )] {
        if case .form = self {
            return try list(name, element: element).map { entry throws(SQSError) in
                (try entry.requiredText(key), entry.member("Value") ?? .json(.string("")))
            }
        }
        switch member(name) {
        case nil: return []
        // PHP writes an empty map as an empty list.
        case .json(.array(let elements)) where elements.isEmpty: return []
        case .json(.object(let object)): return object.members.map { ($0.name, .json($0.value)) }
        default: throw Self.wrongType(of: name, expected: "a map")
        }
    }

    /// This value as a string. `name` is for the error.
    func asText(_ name: String) throws(SQSError) -> String {
        if case .json(.string(let text)) = self { return text }
        guard case .form(let form) = self, let text = form.value else {
            throw Self.wrongType(of: name, expected: "a string")
        }
        return text
    }

    /// The same, but also takes a number or a boolean, as clients in untyped languages send them.
    func asScalar(_ name: String) throws(SQSError) -> String {
        switch self {
        case .json(.number(let number)): number.text
        case .json(.bool(let flag)): String(flag)
        default: try asText(name)
        }
    }

    private func member(_ name: String) -> SQSInput? {
        switch self {
        case .form(let form): form.members[name].map(SQSInput.form)
        case .json(let value): value[name].flatMap { if case .null = $0 { nil } else { .json($0) } }
        }
    }

    private static func wrongType(of name: String, expected: String) -> SQSError {
        SQSError(.invalidParameterValue, "\(name) has the wrong type: expected \(expected)")
    }
}
