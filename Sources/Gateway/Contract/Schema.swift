package import JSON

/// What a JSON value or a parameter may be, in the words of JSON Schema (draft 2020-12).
package struct Schema: Sendable {
    /// A member of an object.
    package struct Member: Sendable {
        let name: String
        var schema: Schema
        let isRequired: Bool
        /// A member whose presence makes this one meaningless, so that it is not validated.
        var overriddenBy: String?

        /// A member that is always there.
        package static func required(_ name: String, _ schema: Schema, _ note: String? = nil) -> Member {
            Member(name: name, schema: schema.described(note), isRequired: true)
        }

        /// A member that may be missing.
        package static func optional(_ name: String, _ schema: Schema, _ note: String? = nil) -> Member {
            Member(name: name, schema: schema.described(note), isRequired: false)
        }
    }

    indirect enum Form: Sendable {
        case any
        case boolean
        case whole(ClosedRange<Int>)
        case number(Bounds)
        case text(Text)
        case words([String])
        case list(Schema, ClosedRange<Int>?)
        case object([Member], others: Schema?, isClosed: Bool)
        case either([Schema])
    }

    struct Bounds: Sendable {
        var least: Double?
        var most: Double?
        /// Whether the least value itself is excluded.
        var isOpen = false
    }

    struct Text: Sendable {
        var count: ClosedRange<Int>?
        var pattern: String?
        var format: String?
    }

    let form: Form
    private(set) var isNullable = false
    /// Under which name documents refer to it; nil for what is written down where it stands.
    private(set) var name: String?
    private(set) var note: String?
    /// An example as JSON.
    private(set) var example: String?
    private(set) var rule: (@Sendable (BodyValue) -> String?)?
    private(set) var relation: (@Sendable (BodyValue) -> [FieldError])?
    private(set) var condition: (@Sendable (BodyValue) -> Bool)?
    private(set) var expected: String?
    private(set) var unlisted: [Member] = []

    private init(_ form: Form) { self.form = form }

    /// The largest whole number that every reader of JSON keeps.
    package static let wholeMax = 1 << 53 - 1

    // MARK: Kinds

    /// Any JSON value.
    package static let any = Schema(.any)
    /// True or false.
    package static let flag = Schema(.boolean)
    /// Any number.
    package static let number = Schema(.number(Bounds()))
    /// A whole number from 0 on.
    package static let count = Schema.whole(0...wholeMax)
    /// Any text.
    package static let text = Schema(.text(Text()))
    /// A moment in RFC 3339.
    package static let moment = Schema(.text(Text(format: "date-time")))
    /// The bytes of a file.
    static let file = Schema(.text(Text(format: "binary")))
    /// A moment as requests may give it: in RFC 3339, or in seconds since 1970.
    package static let time = either([
        moment,
        number(GivenMoment.secondsRange).described("Seconds since 1970.").expecting("seconds since 1970")
            .validated { GivenMoment.refusal(of: $0.number) },
    ])
    /// Bytes in base 64.
    package static let base64 = Schema(
        .text(Text(pattern: "^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$")))

    /// A whole number within a range.
    package static func whole(_ range: ClosedRange<Int>) -> Schema { Schema(.whole(range)) }

    /// A number within a range.
    package static func number(_ range: ClosedRange<Double>) -> Schema {
        Schema(.number(Bounds(least: range.lowerBound, most: range.upperBound)))
    }

    /// A number above one and up to another.
    package static func number(above least: Double, upTo most: Double) -> Schema {
        Schema(.number(Bounds(least: least, most: most, isOpen: true)))
    }

    /// A duration in seconds, with fractions, whose bounds are given in milliseconds.
    package static func seconds(msRange: ClosedRange<UInt64>) -> Schema {
        number(Double(msRange.lowerBound) / 1_000...Double(msRange.upperBound) / 1_000)
    }

    /// A text of so many bytes of UTF-8.
    package static func text(_ count: ClosedRange<Int>, pattern: String? = nil) -> Schema {
        Schema(.text(Text(count: count, pattern: pattern)))
    }

    /// A text that matches a regular expression.
    package static func text(matching pattern: String) -> Schema { Schema(.text(Text(pattern: pattern))) }

    /// One of the words that a type knows.
    package static func words<Word: RawRepresentable & CaseIterable>(_ type: Word.Type) -> Schema
    where Word.RawValue == String { words(Word.allCases.map(\.rawValue)) }

    /// One of some words.
    package static func words(_ words: [String]) -> Schema { Schema(.words(words)) }

    /// An array.
    package static func list(_ element: Schema, _ count: ClosedRange<Int>? = nil) -> Schema {
        Schema(.list(element, count))
    }

    /// An object with these members, and others that clients have to ignore.
    package static func object(_ members: [Member]) -> Schema { Schema(.object(members, others: nil, isClosed: false)) }

    /// What a request may have: an object with these members only. Null is the same as not given.
    package static func closed(_ members: [Member]) -> Schema {
        var members = members
        for index in members.indices where !members[index].isRequired {
            members[index].schema = members[index].schema.orNull
        }
        return Schema(.object(members, others: nil, isClosed: true))
    }

    /// An object whose members have any names.
    package static func map(_ values: Schema) -> Schema { Schema(.object([], others: values, isClosed: false)) }

    /// A value of one kind or another.
    package static func either(_ schemas: [Schema]) -> Schema { Schema(.either(schemas)) }

    // MARK: Changes

    /// The same, or null.
    package var orNull: Schema { changed { $0.isNullable = true } }

    /// The same under a name of its own, which no other schema has.
    package func named(_ name: String) -> Schema { changed { $0.name = name } }

    /// The same with an example, given as JSON.
    package func example(_ json: String) -> Schema { changed { $0.example = json } }

    /// The same with a note for people; nil changes nothing.
    package func described(_ note: String?) -> Schema {
        guard let note else { return self }
        return changed { $0.note = note }
    }

    /// The same with a rule that returns the error of a value of the right kind, or nil. The rule runs before the bounds, and replaces a
    /// text's pattern.
    package func validated(by rule: @escaping @Sendable (BodyValue) -> String?) -> Schema { changed { $0.rule = rule } }

    /// The same object with a rule between its members. The rule also runs when members are invalid, so a required one may be missing.
    package func relating(_ rule: @escaping @Sendable (BodyValue) -> [FieldError]) -> Schema {
        changed { $0.relation = rule }
    }

    /// The same as an alternative of ``either(_:)`` that applies only to some values. Errors are those of the first one that applies.
    package func when(_ applies: @escaping @Sendable (BodyValue) -> Bool) -> Schema {
        changed { $0.condition = applies }
    }

    /// The same with one error, "expected `words`", in place of those of its bounds, its pattern or its elements.
    package func expecting(_ words: String) -> Schema { changed { $0.expected = words } }

    /// The same object with further members, which the OpenAPI document does not list.
    package func alsoAccepting(_ members: [Member]) -> Schema { changed { $0.unlisted = members } }

    private func changed(_ change: (inout Schema) -> Void) -> Schema {
        var schema = self
        change(&schema)
        return schema
    }

    /// The names of the members when there can be no others.
    var closedNames: [String]? {
        guard case .object(let members, _, isClosed: true) = form else { return nil }
        return members.map(\.name)
    }
}

// MARK: Writing

extension Schema {
    /// Writes the schema as a value; a named one as a reference, and itself into `components`.
    func write(to writer: inout JSONWriter, _ components: inout [String: Schema]) {
        guard let name else { return writer.object { writeKeywords(to: &$0, &components) } }
        if components[name] == nil {
            var component = self
            (component.name, component.isNullable, component.note) = (nil, false, nil)
            components[name] = component
            // What it refers to has to be there as well.
            var unused = JSONWriter()
            component.write(to: &unused, &components)
        }
        writer.object {
            if isNullable {
                $0.name("anyOf")
                $0.array {
                    $0.object { $0.member("$ref", "#/components/schemas/\(name)") }
                    $0.object { $0.member("type", "null") }
                }
            } else {
                $0.member("$ref", "#/components/schemas/\(name)")
            }
            if let note { $0.member("description", note) }
        }
    }

    private func writeKeywords(to writer: inout JSONWriter, _ components: inout [String: Schema]) {
        switch form {
        case .any: break
        case .boolean: writeType("boolean", to: &writer)
        case .whole(let range):
            writeType("integer", to: &writer)
            // Without a format, generators of clients choose 32 bits whatever the bounds are.
            let isNarrow = Int32(exactly: range.lowerBound) != nil && Int32(exactly: range.upperBound) != nil
            writer.member("format", isNarrow ? "int32" : "int64")
            guard range != .min ... .max else { break }
            writer.member("minimum", range.lowerBound)
            writer.member("maximum", min(range.upperBound, Self.wholeMax))
        case .number(let bounds):
            writeType("number", to: &writer)
            writer.member("format", "double")
            if let least = bounds.least { writer.member(bounds.isOpen ? "exclusiveMinimum" : "minimum", least) }
            if let most = bounds.most { writer.member("maximum", most) }
        case .text(let text):
            writeType("string", to: &writer)
            if let count = text.count {
                writer.member("minLength", count.lowerBound)
                writer.member("maxLength", count.upperBound)
            }
            if let pattern = text.pattern { writer.member("pattern", pattern) }
            if let format = text.format { writer.member("format", format) }
        case .words(let words):
            writeType("string", to: &writer)
            writer.name("enum")
            writer.array {
                for word in words { $0.string(word) }
                if isNullable { $0.null() }
            }
        case .list(let element, let count):
            writeType("array", to: &writer)
            writer.name("items")
            element.write(to: &writer, &components)
            if let count {
                writer.member("minItems", count.lowerBound)
                if count.upperBound < .max { writer.member("maxItems", count.upperBound) }
            }
        case .object(let members, let others, let isClosed):
            writeType("object", to: &writer)
            write(members, to: &writer, &components)
            if let others {
                writer.name("additionalProperties")
                others.write(to: &writer, &components)
            } else if isClosed {
                writer.member("additionalProperties", false)
            }
        case .either(let schemas):
            writer.name("anyOf")
            writer.array { writer in
                for schema in schemas { schema.write(to: &writer, &components) }
                if isNullable { writer.object { $0.member("type", "null") } }
            }
        }
        if let note { writer.member("description", note) }
        if let example {
            writer.name("examples")
            writer.array { $0.raw(Array(example.utf8)) }
        }
    }

    private func writeType(_ type: String, to writer: inout JSONWriter) {
        guard isNullable else { return writer.member("type", type) }
        writer.name("type")
        writer.array {
            $0.string(type)
            $0.string("null")
        }
    }

    private func write(_ members: [Member], to writer: inout JSONWriter, _ components: inout [String: Schema]) {
        guard !members.isEmpty else { return }
        writer.name("properties")
        writer.object { writer in
            for member in members {
                writer.name(member.name)
                member.schema.write(to: &writer, &components)
            }
        }
        let required = members.filter(\.isRequired).map(\.name)
        if !required.isEmpty { writer.strings("required", required) }
    }
}
