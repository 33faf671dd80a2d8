package import JSON
import Wire

/// A request's body, or a part of it, with the members and elements that its ``Schema`` has accepted.
///
/// No request can make an accessor fail that agrees with the schema. One that disagrees is a mistake in the handler, and traps.
package struct BodyValue: Sendable {
    /// The value as it was sent.
    package let json: JSONValue
    /// The members of an object that are valid and not null.
    package internal(set) var members: [(name: String, value: BodyValue)] = []
    /// The elements of a list.
    package internal(set) var elements: [BodyValue] = []

    /// A member that the schema requires.
    package subscript(name: String) -> BodyValue { given(name) ?? mismatch("the member \(name)") }

    /// A member, or nil if it is missing, null or invalid.
    package func given(_ name: String) -> BodyValue? { members.first { $0.name == name }?.value }

    /// Whether a member was sent and is not null, valid or not.
    package func has(_ name: String) -> Bool { json[name] ?? .null != .null }

    /// The value of ``Schema/flag``.
    package var flag: Bool { if case .bool(let flag) = json { flag } else { mismatch("a flag") } }

    /// The value of a text or of words.
    package var text: String { if case .string(let text) = json { text } else { mismatch("a text") } }

    /// The value of any number.
    package var number: Double { if case .number(let number) = json { number.double } else { mismatch("a number") } }

    /// The value of a whole number.
    package var whole: Int {
        if case .number(let number) = json, let whole = number.integer { whole } else { mismatch("an integer") }
    }

    /// The value of ``Schema/seconds(msRange:)``, in milliseconds.
    package var durationMs: UInt64 { UInt64((number * 1_000).rounded()) }

    /// The value of ``Schema/time`` or ``Schema/moment``, in milliseconds since 1970.
    package var timeMs: Int64 {
        guard case .string(let text) = json else { return Int64(durationMs) }
        return Int64(Timestamp.milliseconds(rfc3339: text) ?? mismatch("a time"))
    }

    /// The case that one of a type's words names.
    package func word<Word: RawRepresentable<String>>(_ type: Word.Type) -> Word {
        Word(rawValue: text) ?? mismatch("a word of \(type)")
    }

    private func mismatch<Value>(_ expected: String) -> Value {
        preconditionFailure("the handler reads \(expected) of \(json.kind), which its schema does not guarantee")
    }
}

/// A value with the errors that its schema has found. A handler adds those of its own rules, so that one response names them all.
package struct BodyReview: Sendable {
    /// The valid members. While there are errors, a required one may be missing.
    package private(set) var valid: BodyValue
    /// At most one error for each field, and 100 in all.
    package private(set) var errors: [FieldError] = []
    private let path: String?

    /// Validates `json`, which is the whole body or its part at `path`.
    package init(_ json: JSONValue, against schema: Schema, path: String? = nil) {
        (valid, self.path) = (BodyValue(json: json), path)
        _ = schema.validate(&valid, as: path, &errors)
    }

    /// Records that a member breaks a rule.
    package mutating func add(_ name: String, _ detail: String) { errors.refuse(path.member(name), detail) }

    /// Returns the value. Throws 422 if it has errors.
    @discardableResult package func accept() throws(Problem) -> BodyValue {
        guard errors.isEmpty else { throw .invalidBody(errors) }
        return valid
    }
}

extension Call {
    /// The body, as the schema of the route's operation accepts it. Throws 422 only under ``Operation/checkedByHandler``.
    package func fields() throws(Problem) -> BodyValue {
        if let acceptedBody { acceptedBody } else { try reviewBody().accept() }
    }

    /// Validates the body without refusing it yet, under ``Operation/checkedByHandler``.
    package func reviewBody() -> BodyReview {
        guard let schema = operation?.body else { preconditionFailure("\(record.path) has no schema of its body") }
        return BodyReview(json, against: schema)
    }
}

extension [FieldError] {
    /// Adds an error unless the field has one or the list is full, and returns false. A nil field is the body itself.
    @discardableResult mutating func refuse(_ field: @autoclosure () -> String?, _ detail: String) -> Bool {
        guard count < 100 else { return false }
        let field = field() ?? "body"
        if !contains(where: { $0.field == field }) { append(FieldError(field: field, detail: detail)) }
        return false
    }
}

extension String? {
    /// The path of a member of the value at this path.
    func member(_ name: String) -> String { map { "\($0).\(name)" } ?? name }
}

extension JSONNumber {
    /// The integer that the number stands for, also when it is written as `3.0` or `1e3`.
    var integer: Int? { Int(text) ?? Int(exactly: double) }
}
