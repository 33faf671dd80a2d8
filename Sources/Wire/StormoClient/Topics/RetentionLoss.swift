public import Wire

/// Records that retention deleted before a reader had read them. The reader continues with the first record that is left.
public struct RetentionLoss: Hashable, Sendable, CustomStringConvertible {
    public let topic: String
    public let partition: UInt32
    /// The offsets that are gone; never empty.
    public let offsets: Range<Offset>

    public init(topic: String, partition: UInt32, offsets: Range<Offset>) {
        self.topic = topic
        self.partition = partition
        self.offsets = offsets
    }

    /// How many records are gone.
    public var records: UInt64 { offsets.upperBound - offsets.lowerBound }

    /// One line for a log.
    public var description: String {
        "retention deleted \(records) unread \(records == 1 ? "record" : "records") of partition \(partition) of "
            + "'\(topic)' (offsets \(offsets.lowerBound) to \(offsets.upperBound - 1))"
    }
}
