/// One field of a document that cannot be accepted.
package struct FieldError: Sendable, Hashable {
    /// Its name, with the path to it: `weight`, `records[3].key`.
    package let field: String
    /// What was expected and what was found.
    package let detail: String

    package init(field: String, detail: String) {
        self.field = field
        self.detail = detail
    }
}

/// Reads the members of a JSON object and keeps a list of all that are missing or wrong, so that the sender can correct them
/// in one go.
package struct FieldReader: Sendable {
    /// The object.
    package let object: JSONObject
    /// What is wrong so far.
    package private(set) var errors: [FieldError] = []
    private let path: String

    /// Reads an object; `path` stands before the names of its members in errors.
    package init(_ object: JSONObject, path: String = "") {
        self.object = object
        self.path = path
    }

    /// How many errors are kept: a document with more has another problem.
    private static let errorsMax = 100

    /// Notes an error of a member.
    package mutating func add(_ name: String, _ detail: String) {
        guard errors.count < Self.errorsMax else { return }
        errors.append(FieldError(field: path + name, detail: detail))
    }

    /// Notes the errors of an object within this one.
    package mutating func addErrors(of fields: FieldReader) {
        errors += fields.errors.prefix(Self.errorsMax - errors.count)
    }

    /// Whether there is a member of this name that is not null.
    package func has(_ name: String) -> Bool {
        switch object[name] {
        case nil, .null: false
        default: true
        }
    }

    /// Notes every member that has none of these names.
    package mutating func refuseOthers(than names: [String]) {
        for member in object.members where !names.contains(member.name) {
            add(member.name, "is not known; expected \(names.joined(separator: ", "))")
        }
    }

    /// A text of 1 to `bytesMax` bytes.
    package mutating func text(_ name: String, bytesMax: Int = 255) -> String? {
        guard let text = string(name) else { return nil }
        guard (1...bytesMax).contains(text.utf8.count) else {
            add(name, "expected 1 to \(bytesMax) bytes, found \(text.utf8.count)")
            return nil
        }
        return text
    }

    /// Any text.
    package mutating func string(_ name: String) -> String? {
        member(name, "a string") { if case .string(let text) = $0 { text } else { nil } }
    }

    /// A finite number.
    package mutating func number(_ name: String) -> Double? {
        let number: JSONNumber? = member(name, "a number") { if case .number(let number) = $0 { number } else { nil } }
        guard let double = number?.double else { return nil }
        guard double.isFinite else {
            add(name, double.isNaN ? "expected a number, found NaN" : "is beyond the range of numbers")
            return nil
        }
        return double
    }

    /// A whole number within a range.
    package mutating func whole(_ name: String, _ range: ClosedRange<Int>) -> Int? {
        guard let number = number(name) else { return nil }
        guard let whole = Int(exactly: number), range.contains(whole) else {
            add(name, "expected a whole number from \(range.lowerBound) to \(range.upperBound), found \(number)")
            return nil
        }
        return whole
    }

    /// The elements of an array.
    package mutating func elements(_ name: String) -> [JSONValue]? {
        member(name, "an array") { if case .array(let elements) = $0 { elements } else { nil } }
    }

    /// A reader of an object within this one. Its errors are to be taken over with ``addErrors(of:)``.
    package mutating func fields(_ name: String, _ expected: String = "an object") -> FieldReader? {
        let object: JSONObject? = member(name, expected) { if case .object(let object) = $0 { object } else { nil } }
        return object.map { FieldReader($0, path: path + name + ".") }
    }

    /// One of the words that a type knows.
    package mutating func word<Word: RawRepresentable & CaseIterable>(_ name: String, _ type: Word.Type) -> Word?
    where Word.RawValue == String {
        guard let text = text(name) else { return nil }
        guard let word = Word(rawValue: text) else {
            let known = Word.allCases.map(\.rawValue).joined(separator: ", ")
            add(name, "expected one of \(known), found \"\(text.prefix(64))\"")
            return nil
        }
        return word
    }

    /// An array of texts.
    package mutating func texts(_ name: String, most: Int) -> [String]? {
        guard let elements = elements(name) else { return nil }
        guard elements.count <= most else {
            add(name, "expected at most \(most), found \(elements.count)")
            return nil
        }
        var texts: [String] = []
        for (index, element) in elements.enumerated() {
            guard case .string(let text) = element else {
                add("\(name)[\(index)]", "expected a string, found \(element.kind)")
                continue
            }
            texts.append(text)
        }
        return texts
    }

    /// What `read` makes of a member; an error is noted when there is none or it is of another kind.
    package mutating func member<Kind>(_ name: String, _ expected: String, _ read: (JSONValue) -> Kind?) -> Kind? {
        guard let value = object[name] else {
            add(name, "is missing; expected \(expected)")
            return nil
        }
        guard let found = read(value) else {
            add(name, "expected \(expected), found \(value.kind)")
            return nil
        }
        return found
    }
}
