import EnergyGuardRules
import JSON

/// The value of a reading's key, or of a floor's `latest`, with the imports that have written it.
///
/// It is the JSON of the visible reading. An imported one also names its revision (`import`), and lists the readings that it hides
/// (`displaced`), so that undoing an import restores them. The ingestor overwrites the whole entry, because a live reading is never undone.
struct HistoryEntry: Equatable {
    /// Imported readings that an entry keeps. Each monthly file adds one to `latest`.
    static let importedMax = 16

    struct Layer: Equatable {
        let reading: Reading
        /// Nil for a live reading.
        let revision: String?

        /// A later reading hides an earlier one. Of one moment, a live reading hides all imports, and a newer import an older one.
        var precedence: (Int64, String) { (reading.timestampMs, revision ?? "~") }
    }

    /// The visible reading comes first, and only the last can be live.
    private var layers: [Layer] = []

    /// Reads a stored value. One that is absent or not a reading yields an empty entry.
    init(_ bytes: [UInt8]?) {
        guard let bytes, let top = try? JSONValue(input: bytes) else { return }
        let displaced: [JSONValue] = if case .array(let values)? = top["displaced"] { values } else { [] }
        layers = ([top] + displaced).compactMap { value in
            let revision: String? = if case .string(let text)? = value["import"] { text } else { nil }
            return ReadingInput(value).reading.map { Layer(reading: $0, revision: revision) }
        }
    }

    /// The reading that clients see.
    var reading: Reading? { layers.first?.reading }

    /// That reading with its source.
    var visible: Layer? { layers.first }

    /// Returns the stored value after an import has added its reading.
    static func adding(_ reading: Reading, revision: String, to stored: [UInt8]?) -> [UInt8]? {
        let before = HistoryEntry(stored)
        let own = before.layers.first { $0.revision == revision && $0.reading.timestampMs > reading.timestampMs }
        let sorted =
            (before.layers.filter { $0.revision != revision } + [own ?? Layer(reading: reading, revision: revision)])
            .sorted { $0.precedence > $1.precedence }
        var entry = before
        entry.layers = Array(sorted.prefix { $0.revision != nil }.prefix(importedMax))
        entry.layers += sorted.filter { $0.revision == nil }
        return entry == before ? stored : entry.encoded()
    }

    /// Returns the stored value without an import's reading; nil if no other is left.
    static func removing(revision: String, from stored: [UInt8]?) -> [UInt8]? {
        var entry = HistoryEntry(stored)
        guard entry.layers.contains(where: { $0.revision == revision }) else { return stored }
        entry.layers.removeAll { $0.revision == revision }
        return entry.encoded()
    }

    private func encoded() -> [UInt8]? {
        layers.first.map { Self.encoded($0, displacing: layers.dropFirst().map { Self.encoded($0, displacing: []) }) }
    }

    private static func encoded(_ layer: Layer, displacing displaced: [[UInt8]]) -> [UInt8] {
        let reading = ReadingDocument(layer.reading).encoded()
        guard let revision = layer.revision else { return reading }
        var writer = JSONWriter(capacity: 32)
        writer.object {
            $0.member("import", revision)
            guard !displaced.isEmpty else { return }
            $0.name("displaced")
            $0.array { for value in displaced { $0.raw(value) } }
        }
        // The two objects become one.
        return Array(reading.dropLast()) + [UInt8(ascii: ",")] + writer.bytes.dropFirst()
    }
}
