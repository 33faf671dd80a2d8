package import Wire

/// Entries that wait outside the window, in the order in which they return to it.
package struct QueueShelf: Hashable, Sendable {
    /// What a state holds of a shelf. The entries before `taken` have returned.
    struct Reference: Hashable {
        let id: UInt64
        var taken = 0
        /// The messages of the other entries, and when the first and the last of them are due.
        var messages: UInt64
        var dueMs: UInt64
        var lastDueMs: UInt64
        /// None of those entries has a lower offset. It is 0 unless the queue owns its topic.
        var firstOffset: Offset = 0
        /// The log was cut here since the shelf was written. Entries from there on count as lost when they are due.
        var cutEnd: Offset?
    }

    private(set) var entries: [QueueState.Entry] = []

    /// No entry returns before an earlier one of its key.
    init(_ waiting: [QueueState.Entry]) {
        var keyDueMs: [UInt32: UInt64] = [:]
        for var entry in waiting.sorted(by: { $0.offset < $1.offset }) {
            // The stored form has no room for a single crash.
            entry.token = QueueToken.isAlone(entry.token) ? QueueToken.alone(0) : 0
            if entry.keyHash != 0 {
                entry.dueMs = max(entry.dueMs, keyDueMs[entry.keyHash] ?? 0)
                keyDueMs[entry.keyHash] = entry.dueMs
            }
            entries.append(entry)
        }
        entries.sort { ($0.dueMs, $0.offset) < ($1.dueMs, $1.offset) }
    }

    /// Subtracts from the due times. The order stays, because a state counts the entries that have returned.
    func shifted(byMs shiftMs: Int64) -> QueueShelf {
        var shelf = self
        shelf.entries = entries.map { $0.shifted(byMs: shiftMs) }
        return shelf
    }

    func reference(id: UInt64) -> Reference {
        Reference(
            id: id, messages: entries.reduce(0) { $0 + $1.count }, dueMs: entries.first?.dueMs ?? 0,
            lastDueMs: entries.last?.dueMs ?? 0)
    }

    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        for entry in entries {
            writer.varint(entry.offset)
            writer.varint(entry.phase == .blocked ? entry.count : 0)
            writer.bool(QueueToken.isAlone(entry.token))
            writer.varint(entry.dueMs)
            writer.varint(entry.copyExpiryMs)
            writer.integer(entry.keyHash)
            writer.integer(entry.attempt)
        }
        return writer.bytes
    }

    init(_ bytes: [UInt8]) throws(WireError) {
        entries = try ByteReader.read(bytes, version: 1, of: "a queue's shelf") { reader throws(WireError) in
            var entries: [QueueState.Entry] = []
            while reader.remaining > 0 {
                let (offset, blocked) = (try reader.varint("offset"), try reader.varint("blocked records"))
                entries.append(
                    QueueState.Entry(
                        offset: offset, count: max(1, blocked),
                        token: try reader.bool("alone") ? QueueToken.alone(0) : 0,
                        dueMs: try reader.varint("due time"), copyExpiryMs: try reader.varint("copy"),
                        keyHash: try reader.integer("hash of a key"), attempt: try reader.integer("attempt"),
                        phase: blocked > 0 ? .blocked : .delayed))
            }
            return entries
        }
    }
}

/// A new shelf, and the parts of a state that it replaces.
package struct QueueShelving: Hashable, Sendable {
    package let id: UInt64
    package let shelf: QueueShelf
    /// The state's newest shelf. It keeps a command that is repeated after an unknown outcome from applying twice.
    let previousID: UInt64
    var entries: [QueueState.Entry] = []
    var absorbed: [QueueShelf.Reference] = []
    /// The letters whose messages the shelf returns.
    var closure: LetterClosure?
}

/// A dead letter's message that returns to its queue at its old offset, with all its attempts. Its copy must be durable.
package struct QueueRedrive: Sendable {
    let offset: Offset
    let key: [UInt8]?
    let copyExpiryMs: UInt64

    package init(offset: Offset, key: [UInt8]?, copyExpiryMs: UInt64) {
        self.offset = offset
        self.key = key
        self.copyExpiryMs = copyExpiryMs
    }

    func entry(_ policy: QueuePolicy) -> QueueState.Entry {
        .init(offset: offset, copyExpiryMs: copyExpiryMs, keyHash: policy.hash(of: key), phase: .delayed)
    }
}
