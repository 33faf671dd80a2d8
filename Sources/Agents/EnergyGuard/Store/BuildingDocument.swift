import ApplicationKit
import EnergyGuardRules
import JSON
import StormoClient
import Wire

/// A part of the building's configuration: one JSON object under one key, which is replaced as a whole.
///
/// The stored object is the one of the API with a `version` added.
protocol BuildingDocument: Sendable {
    static var key: Key { get }
    /// The document in force while none is stored.
    static var unset: Self { get }

    /// Reads the members, and adds every problem to `fields`. The result counts only if there is none.
    init(_ fields: inout FieldReader, limits: ReadingLimits)

    func writeMembers(to writer: inout JSONWriter)
}

extension BuildingDocument {
    static var formatVersion: Int { 1 }

    /// Reads and validates a document of the API, or a stored one.
    init(json: JSONValue, limits: ReadingLimits) throws(EnergyInputError) {
        guard var fields = FieldReader(json) else {
            throw .invalid([FieldError(field: "body", detail: "expected an object, found \(json.kind)")])
        }
        if fields.has("version"), let version = fields.integer("version"), version != Self.formatVersion {
            let reason = "expected \(Self.formatVersion), found \(version): upgrade this process"
            throw .invalid([FieldError(field: "version", detail: reason)])
        }
        self.init(&fields, limits: limits)
        guard fields.errors.isEmpty else { throw .invalid(fields.errors) }
    }

    func encoded(forStorage: Bool = false) -> [UInt8] {
        var writer = JSONWriter()
        writer.object {
            if forStorage { $0.member("version", Self.formatVersion) }
            writeMembers(to: &$0)
        }
        return writer.bytes
    }
}

/// A stored ``BuildingDocument`` that is invalid, or that a later release wrote.
struct UnreadableDocument: Error {
    let key: Key
    let cause: EnergyInputError
}

extension FieldReader {
    /// Reads an optional array of at most `most` objects, and takes over the errors that `read` adds for each.
    mutating func objects<Element>(_ name: String, most: Int, _ read: (inout FieldReader) -> Element?) -> [Element] {
        guard has(name), let values = elements(name) else { return [] }
        guard values.count <= most else {
            add(name, "expected at most \(most), found \(values.count)")
            return []
        }
        return values.enumerated().compactMap { index, value in
            guard case .object(let object) = value else {
                add("\(name)[\(index)]", "expected an object, found \(value.kind)")
                return nil
            }
            var members = FieldReader(object, path: "\(name)[\(index)].")
            defer { addErrors(of: members) }
            return read(&members)
        }
    }

    /// Adds the problems of a document as a whole, unless invalid members have been left out of it.
    mutating func addIfValid(_ problems: @autoclosure () -> [FieldError]) {
        guard errors.isEmpty else { return }
        for problem in problems() { add(problem.field, problem.detail) }
    }
}

extension EnergyStore {
    /// Returns a document and its version, which is nil while none is stored.
    ///
    /// A stored document that cannot be read is an error: the default in its place would count meters twice or misprice them.
    func document<Document: BuildingDocument>(_ type: Document.Type) async throws -> (value: Document, version: Ballot?)
    {
        guard let stored = try await documents.value(at: Document.key) else { return (Document.unset, nil) }
        do throws(EnergyInputError) {
            return (try Document(json: JSONValue(input: stored.value), limits: settings.rules.reading), stored.version)
        } catch {
            throw UnreadableDocument(key: Document.key, cause: error)
        }
    }

    /// Stores a validated document if `condition` holds of the stored one.
    @discardableResult
    func store<Document: BuildingDocument>(_ document: Document, if condition: Condition) async throws(ClientError)
        -> WriteAnswer
    {
        let value = document.encoded(forStorage: true)
        return try await documents.replace(
            Document.key, with: value, formatVersion: Document.formatVersion, if: condition)
    }
}
