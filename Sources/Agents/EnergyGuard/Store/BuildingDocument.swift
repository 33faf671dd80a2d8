import ApplicationKit
import EnergyGuardRules
import Gateway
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

    /// The document of the API, which may have a `version`.
    static func schema(_ limits: ReadingLimits) -> Schema

    /// Reads what the schema has accepted. Throws the problems of the document as a whole.
    init(_ body: BodyValue) throws(EnergyInputError)

    func writeMembers(to writer: inout JSONWriter)

    /// The latest format that this release reads.
    static var formatVersion: Int { get }
    /// Whether version 1 cannot express this document.
    var needsLatestFormat: Bool { get }
    /// Whether the document means nothing without the building's time zone.
    var needsZone: Bool { get }
    /// If the request changes only a part of the stored document, the function that applies it.
    var amendment: (@Sendable (Self) throws -> Self)? { get }
}

extension BuildingDocument {
    static var formatVersion: Int { 1 }
    var needsLatestFormat: Bool { false }
    var needsZone: Bool { false }
    var amendment: (@Sendable (Self) throws -> Self)? { nil }

    static var versionMember: Schema.Member {
        .optional(
            "version",
            .whole(1...formatVersion).validated {
                $0.number > Double(formatVersion)
                    ? "expected \(formatVersion), found a later one: upgrade this process" : nil
            })
    }

    /// Reads and validates a stored document.
    init(json: JSONValue, limits: ReadingLimits) throws(EnergyInputError) {
        try self.init(Self.schema(limits).read(json))
    }

    func encoded(forStorage: Bool = false) -> [UInt8] {
        var writer = JSONWriter()
        writer.object {
            if forStorage { $0.member("version", needsLatestFormat ? Self.formatVersion : 1) }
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
