/// How far a node's disk has come. Its peers store the mark, so that they can notice an older image of that disk.
public struct ProgressMark: Hashable, Sendable {
    /// How often the node has lost its data. Marks of earlier eras describe data that it has recovered since.
    public var era: UInt64
    /// The start of the node that made the mark: a random number, so that two starts from one image differ.
    public var run: UInt64
    /// Grows whenever the node has stored something, across restarts.
    public var step: UInt64

    public init(era: UInt64, run: UInt64, step: UInt64) {
        self.era = era
        self.run = run
        self.step = step
    }

    /// Appends the mark to a message or a stored value.
    package func encode(into writer: inout ByteWriter) {
        writer.integer(era)
        writer.integer(run)
        writer.integer(step)
    }

    /// Reads a mark.
    package init(from reader: inout ByteReader) throws(WireError) {
        era = try reader.integer("era")
        run = try reader.integer("run")
        step = try reader.integer("step")
    }
}

/// Two nodes exchange progress marks. A request is answered with the same message; updates are one-way.
public struct Marks: Hashable, Sendable {
    /// The sender's latest durable mark. It is nil until the sender has checked what the receiver remembers of it.
    public var own: ProgressMark?
    /// The latest mark that the sender remembers of the receiver.
    public var yours: ProgressMark?

    public init(own: ProgressMark?, yours: ProgressMark?) {
        self.own = own
        self.yours = yours
    }

    func encode(into writer: inout ByteWriter) {
        writer.optional(own) { $1.encode(into: &$0) }
        writer.optional(yours) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        own = try reader.optional("own mark") { reader throws(WireError) in try ProgressMark(from: &reader) }
        yours = try reader.optional("your mark") { reader throws(WireError) in try ProgressMark(from: &reader) }
    }
}

/// A candidate for primary asks a member of the in-sync set where its log ends. Answered by a one-way `logState`.
public struct LogQuery: Hashable, Sendable {
    /// Which partition.
    public var partition: PartitionID
    /// Repeated in the response, so that the candidate ignores responses to earlier queries.
    public var round: UInt64

    public init(partition: PartitionID, round: UInt64) {
        self.partition = partition
        self.round = round
    }

    func encode(into writer: inout ByteWriter) {
        writer.partition(partition)
        writer.integer(round)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try reader.partition()
        round = try reader.integer("round")
    }
}

/// Where a replica's log ends.
public struct LogState: Hashable, Sendable {
    /// Which partition.
    public var partition: PartitionID
    /// The round of the query.
    public var round: UInt64
    /// The replica's present log.
    public var logID: LogID
    /// The epoch of the last batch; 0 when the log has none.
    public var lastEpoch: LogEpoch
    /// The offset after the last batch.
    public var end: Offset
    /// False while the replica is read-only, damaged or shutting down.
    public var canLead: Bool

    public init(partition: PartitionID, round: UInt64, logID: LogID, lastEpoch: LogEpoch, end: Offset, canLead: Bool) {
        self.partition = partition
        self.round = round
        self.logID = logID
        self.lastEpoch = lastEpoch
        self.end = end
        self.canLead = canLead
    }

    func encode(into writer: inout ByteWriter) {
        writer.partition(partition)
        writer.integer(round)
        writer.integer(logID)
        writer.integer(lastEpoch)
        writer.integer(end)
        writer.bool(canLead)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        partition = try reader.partition()
        round = try reader.integer("round")
        logID = try reader.integer("log id")
        lastEpoch = try reader.integer("last epoch")
        end = try reader.integer("end")
        canLead = try reader.bool("can lead")
    }
}
