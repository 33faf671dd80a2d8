import ArgumentParser
import CommandKit
import JSON

/// What the field `value` of an imported line stands for. The two formats write the same line for different values:
/// `"value":"true"` is the four bytes `true` in an export, and the JSON string `"true"` in an item of `GET /kv`.
enum ValueFormat: String, ExpressibleByArgument, CaseIterable, Sendable {
    /// A string holds the stored bytes, as `stormo kv scan -o jsonl` writes them.
    case text
    /// The field is the stored JSON value, as in the HTTP API.
    case json
}

/// A line of `stormo kv import`, parsed but not yet interpreted.
struct KeyDocument: Sendable {
    /// The fields that exports, `kv watch` and the HTTP API write, and the time to live that `PUT /kv` takes.
    static let fieldNames: Set<String> = [
        "key", "key_base64", "keyBase64", "value", "value_base64", "valueBase64", "version", "expires_at", "expiresAt",
        "ttl", "ttl_sec", "event", "position", "applied", "stale_possible", "replica", "values",
    ]

    /// An unknown field whose name contains one of these would decide whether a key exists, or how its value is encoded.
    private static let decisiveWords = ["ttl", "expir", "lease", "delet", "base64", "encoding"]

    let object: JSONObject
    private let bytes: [UInt8]

    /// Parses a line.
    init(_ line: [UInt8]) throws(MalformedDocument) {
        func malformed(_ reason: String) -> MalformedDocument {
            MalformedDocument(
                description: "is no document of 'kv scan -o jsonl', such as {\"key\":\"k\",\"value\":\"v\"}: \(reason)")
        }
        bytes = Self.withoutTrailingComma(TextLine.content(line))
        let value: JSONValue
        do { value = try JSONValue(parsing: bytes) } catch { throw malformed("it is not JSON on one line (\(error))") }
        guard case .object(let object) = value else {
            throw malformed("it is \(value.kind); jq -c '.[]' writes the elements of an array as lines")
        }
        guard object["items"] == nil || object["key"] != nil else {
            throw MalformedDocument(
                description: "is a page of GET /kv: import it with jq -c '.items[]' | stormo kv import --values json")
        }
        self.object = object
    }

    /// Scripts that print fields in a loop leave a comma before the closing brace, and it cannot mean anything else.
    private static func withoutTrailingComma(_ line: [UInt8]) -> [UInt8] {
        guard let brace = line.lastIndex(where: { $0 > 0x20 }), line[brace] == UInt8(ascii: "}"),
            let comma = line[..<brace].lastIndex(where: { $0 > 0x20 }), line[comma] == UInt8(ascii: ",")
        else { return line }
        return Array(line[..<comma] + line[brace...])
    }

    /// The only format that can have written this line; nil when both can.
    var evidentFormat: ValueFormat? {
        if object["values"] == .string(ValueFormat.text.rawValue) || has("event") || has("key_base64") { return .text }
        switch object["value"] {
        case nil, .null: return nil
        case .string: return has("value_base64") || has("stale_possible") || has("replica") ? .json : nil
        default: return .json
        }
    }

    /// Whether the line was read from a cluster, and stands for other bytes in each format.
    var isAmbiguous: Bool {
        if case .string? = object["value"] { has("version") && evidentFormat == nil } else { false }
    }

    /// The first unknown field that the import must not ignore.
    var decisiveUnknownField: String? {
        object.members.lazy.map(\.name).first { name in
            !Self.fieldNames.contains(name) && Self.decisiveWords.contains { name.lowercased().contains($0) }
        }
    }

    /// Whether a field is present and not null.
    func has(_ name: String) -> Bool { object[name].map { $0 != .null } ?? false }

    /// The string under the first of `names` that is present; throws for a value of another type.
    func string(_ names: String...) throws(MalformedDocument) -> String? {
        guard let name = names.first(where: has), let value = object[name] else { return nil }
        guard case .string(let text) = value else {
            throw MalformedDocument(description: "has \(value.kind) as \"\(name)\", expected a string")
        }
        return text
    }

    /// The bytes to store; nil when the line has no value.
    func value(as format: ValueFormat) throws(MalformedDocument) -> [UInt8]? {
        if let encoded = try PrintedBytes.joined(nil, try string("value_base64", "valueBase64"), "value") {
            // The HTTP API writes text that is not JSON in both fields.
            guard !has("value") || object["value"] == StoredValue.json(encoded) else {
                throw MalformedDocument(description: "has different values in \"value\" and \"value_base64\"")
            }
            return encoded
        }
        guard let member = object.member("value") else { return nil }
        switch (format, member.value) {
        case (.json, _): return Array(bytes[member.range])
        case (.text, .string(let text)): return Array(text.utf8)
        case (.text, let other):
            throw MalformedDocument(
                description:
                    "has \(other.kind) as its value, but values are read as text: import the file with --values json")
        }
    }
}
