/// How far a queue's dead-letter topic holds only closed letters. Clients find that out, and primaries delete them
/// (docs/internals/queues.md).
package struct LetterExpiry: Hashable, Sendable {
    /// How long a closed letter stays at least, in milliseconds.
    package static let keptMs: UInt64 = 7 * 86_400_000

    /// The letters before one bound in each partition were closed by a time of the cluster.
    package struct Mark: Hashable, Sendable {
        /// No letter of the mark was closed later.
        package let closedMs: UInt64
        private let bounds: [UInt64]

        /// `bounds` is in the order of the partitions.
        package init(closedMs: UInt64, bounds: [UInt64]) { (self.closedMs, self.bounds) = (closedMs, bounds) }

        /// Zero for a partition that was added since.
        package subscript(partition: UInt32) -> UInt64 { bounds.dropFirst(Int(partition)).first ?? 0 }

        fileprivate func encode(into writer: inout ByteWriter) {
            writer.integer(closedMs)
            writer.list(bounds) { $0.integer($1) }
        }

        fileprivate init(from reader: inout ByteReader) throws(WireError) {
            closedMs = try reader.integer("time of closing")
            bounds = try reader.list("bounds", max: WireLimits.partitionsMax) { reader throws(WireError) in
                try reader.integer("bound", as: UInt64.self)
            }
        }
    }

    /// Its bounds are offsets. It expires after `keptMs`, however many letters are closed meanwhile.
    package var ageing: Mark?
    /// Its bounds are append times, which no later letter can fall below after an unclean election.
    package var expired: Mark?

    package init() {}

    func encode(into writer: inout ByteWriter) {
        for mark in [ageing, expired] { writer.optional(mark) { $1.encode(into: &$0) } }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        ageing = try reader.bool("ageing letters") ? try Mark(from: &reader) : nil
        expired = try reader.bool("expired letters") ? try Mark(from: &reader) : nil
    }
}
