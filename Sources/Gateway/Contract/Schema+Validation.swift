import JSON
import Wire

extension Schema {
    /// Adds the errors of a value, and fills in its valid members or elements.
    ///
    /// - Parameter field: the value's path, nil for the body itself. It is built only for an error.
    /// - Returns: whether the value can be read as the schema describes it. An object can if its required members can.
    func validate(_ value: inout BodyValue, as field: @autoclosure () -> String?, _ errors: inout [FieldError]) -> Bool
    {
        let json = value.json
        if isNullable, case .null = json { return true }
        guard admitsKind(of: json) else { return errors.refuse(field(), "expected \(expectation), found \(json.kind)") }
        if let detail = rule?(value) { return errors.refuse(field(), detail) }
        guard expected != nil else { return validateContent(&value, as: field(), &errors) }
        var details: [FieldError] = []
        return validateContent(&value, as: nil, &details) && details.isEmpty || errors.refuse(field(), mismatch(json))
    }

    private func admitsKind(of json: JSONValue) -> Bool {
        switch (form, json) {
        case (.any, _), (.boolean, .bool), (.whole, .number), (.number, .number), (.text, .string), (.words, .string),
            (.list, .array), (.object, .object):
            true
        case (.either(let schemas), _): schemas.contains { $0.admitsKind(of: json) }
        default: false
        }
    }

    private func validateContent(
        _ value: inout BodyValue, as field: @autoclosure () -> String?, _ errors: inout [FieldError]
    ) -> Bool {
        let json = value.json
        switch (form, json) {
        case (.whole(let range), .number(let number)) where number.integer.map(range.contains) == true: return true
        case (.number(let bounds), .number(let number)) where bounds.contains(number.double): return true
        case (.words(let words), .string(let word)) where words.contains(word): return true
        case (.any, _), (.boolean, _): return true
        case (.text(let text), .string(let string)):
            return problem(of: string, as: text).map { errors.refuse(field(), $0) } ?? true
        case (.list(let element, let count), .array(let elements)):
            if let count, !count.contains(elements.count) {
                return errors.refuse(field(), "expected \(count.text), found \(elements.count)")
            }
            value.elements = elements.map { BodyValue(json: $0) }
            return elements.indices.count {
                !element.validate(&value.elements[$0], as: "\(field() ?? "")[\($0)]", &errors)
            } == 0
        case (.object(let listed, let others, let isClosed), .object(let object)):
            var members = unlisted.isEmpty ? listed : listed + unlisted
            let extra = isClosed || others != nil ? object.members : []
            for given in extra.filter({ given in !members.contains { $0.name == given.name } }) {
                if let others { members.append(Member(name: given.name, schema: others, isRequired: true)) }
                guard isClosed else { continue }
                let known = listed.isEmpty ? "no members" : listed.map(\.name).joined(separator: ", ")
                errors.refuse(field().member(given.name), "is not known; expected \(known)")
            }
            let invalid = members.count { !$0.validate(in: &value, as: field(), &errors) }
            for error in relation?(value) ?? [] { errors.refuse(field().member(error.field), error.detail) }
            return invalid == 0 || others != nil
        case (.either(let schemas), _):
            var attempts: [Schema] = []
            for schema in schemas where schema.admitsKind(of: json) && schema.condition?(value) != false {
                var (attempt, details) = (value, [FieldError]())
                if schema.validate(&attempt, as: nil, &details), details.isEmpty {
                    value = attempt
                    return true
                }
                attempts.append(schema)
            }
            // A plain value may have meant any alternative of its kind, so its error names them all.
            guard let first = attempts.first, attempts.count == 1 || json.excerpt == nil else { break }
            return first.validate(&value, as: field(), &errors)
        default: break
        }
        return errors.refuse(field(), mismatch(json))
    }

    private func problem(of string: String, as text: Text) -> String? {
        if let count = text.count, !count.contains(string.utf8.count) {
            return "expected \(count.text) bytes, found \(string.utf8.count)"
        }
        if text.format == "date-time", Timestamp.milliseconds(rfc3339: string) == nil {
            return GivenMoment.refusal(of: string) ?? mismatch(.string(string))
        }
        guard rule == nil, let pattern = text.pattern else { return nil }
        // JSON Schema matches code points. A pattern that does not compile matches nothing.
        let match = try? Regex(pattern).matchingSemantics(.unicodeScalar).firstMatch(in: string)
        return match == nil ? "expected a string that matches \(pattern)" : nil
    }

    private func mismatch(_ json: JSONValue) -> String {
        "expected \(expectation)" + (json.excerpt.map { ", found \($0)" } ?? "")
    }

    /// The words after "expected" in an error.
    fileprivate var expectation: String {
        if let expected { return expected }
        return switch form {
        case .whole(let range): "a whole number from \(range.lowerBound) to \(range.upperBound)"
        case .number: "a \(bareSummary)"
        case .text(let text): text.format == "date-time" ? "RFC 3339 with an offset" : "a string"
        case .words(let words): "one of \(words.joined(separator: ", "))"
        case .list: "an array"
        case .object(let members, _, _) where !members.isEmpty && members.allSatisfy(\.isRequired):
            "an object with \(members.map(\.name).joined(separator: " and "))"
        case .object: "an object"
        case .either(let schemas):
            schemas.map(\.expectation).reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
                .joined(separator: ", or ")
        case .any, .boolean: bareSummary
        }
    }
}

extension Schema.Member {
    /// Adds the member to the object if it is valid and not null. Returns false if it is required and cannot be read.
    fileprivate func validate(
        in object: inout BodyValue, as field: @autoclosure () -> String?, _ errors: inout [FieldError]
    ) -> Bool {
        guard isRequired || object.has(name) && overriddenBy.map(object.has) != true else { return true }
        guard var value = object.json[name].map({ BodyValue(json: $0) }) else {
            return errors.refuse(field().member(name), "is missing; expected \(schema.expectation)")
        }
        guard schema.validate(&value, as: field().member(name), &errors) else { return !isRequired }
        if value.json != .null { object.members.append((name, value)) }
        return true
    }
}

extension Schema.Bounds {
    fileprivate func contains(_ number: Double) -> Bool {
        number.isFinite && number >= least ?? number && number <= most ?? number && !(isOpen && number == least)
    }
}

extension ClosedRange<Int> {
    fileprivate var text: String { lowerBound == 0 ? "at most \(upperBound)" : "\(lowerBound) to \(upperBound)" }
}

extension JSONValue {
    /// A number or a string as an error quotes it, in at most 64 characters.
    fileprivate var excerpt: String? {
        switch self {
        case .number(let number): String(number.text.prefix(64))
        case .string(let text): "\"\(text.prefix(64))\""
        default: nil
        }
    }
}
