/// The mark that a transaction of 0.3.0 to 0.8.0 has left on a key. It is a reference so that it costs other cells one word.
@usableFromInline package final class Intent: Hashable, Sendable {
    /// Identifies the attempt. Its node coordinates the transaction and owns the slot.
    package let attempt: Ballot
    /// The register of that node in which the attempt commits or is aborted.
    package let slot: UInt8
    /// When the request began, in milliseconds since 1970. The older request wins a conflict.
    package let sinceMs: UInt64

    package init(attempt: Ballot, slot: UInt8, sinceMs: UInt64) {
        self.attempt = attempt
        self.slot = slot
        self.sinceMs = sinceMs
    }

    /// By value.
    @usableFromInline package static func == (a: Intent, b: Intent) -> Bool {
        (a.attempt, a.slot, a.sinceMs) == (b.attempt, b.slot, b.sinceMs)
    }

    /// By the attempt alone.
    @usableFromInline package func hash(into hasher: inout Hasher) { hasher.combine(attempt) }

    /// The same on the wire and on disk.
    @inlinable package static var encodedBytes: Int { 25 }

    /// Reads what `ByteCursor.intent` writes.
    package convenience init(from reader: inout ByteReader) throws(WireError) {
        let attempt = try reader.ballot("attempt")
        let slot: UInt8 = try reader.integer("slot")
        self.init(attempt: attempt, slot: slot, sinceMs: try reader.integer("since ms"))
    }
}

extension ByteCursor {
    /// Writes `Intent.encodedBytes` bytes.
    @usableFromInline package mutating func intent(_ intent: Intent) {
        ballot(intent.attempt)
        integer(intent.slot)
        integer(intent.sinceMs)
    }
}
