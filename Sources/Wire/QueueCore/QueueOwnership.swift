import Wire

/// What the definition of a queue that owns its topic holds beside the settings of all queues.
package struct QueueOwnership: Hashable, Sendable {
    /// Bytes of the names and values of all attributes and tags.
    package static let labelBytesMax = 128 << 10
    /// Attributes and tags together.
    package static let labelsMax = 256

    /// Times of day, in milliseconds since 1970.
    package var createdMs: UInt64 = 0
    /// When the settings last changed.
    package var modifiedMs: UInt64 = 0
    /// Deduplication keys have this count in their names, so one write voids them all.
    package var purges: UInt64 = 0
    /// Whether another queue owns the dead-letter topic. The letters are then that queue's messages.
    package var handsOverLetters = false
    /// Texts that the queue keeps for its clients, and never reads.
    package var attributes: [String: String] = [:]
    package var tags: [String: String] = [:]

    package init() {}

    func encode(into writer: inout ByteWriter) {
        for number in [createdMs, modifiedMs, purges] { writer.varint(number) }
        writer.bool(handsOverLetters)
        for labels in [attributes, tags] {
            writer.list(labels.sorted { $0.key < $1.key }) { writer, label in
                writer.blob(Array(label.key.utf8))
                writer.blob(Array(label.value.utf8))
            }
        }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        createdMs = try reader.varint("time of creation")
        modifiedMs = try reader.varint("time of change")
        purges = try reader.varint("purges")
        handsOverLetters = try reader.bool("handover")
        attributes = try Self.readLabels(&reader)
        tags = try Self.readLabels(&reader)
    }

    private static func readLabels(_ reader: inout ByteReader) throws(WireError) -> [String: String] {
        let labels = try reader.list("labels", max: labelsMax) { reader throws(WireError) in
            let name = String(decoding: try reader.blob("label", max: labelBytesMax), as: UTF8.self)
            return (name, String(decoding: try reader.blob("label", max: labelBytesMax), as: UTF8.self))
        }
        return Dictionary(labels) { $1 }
    }
}
