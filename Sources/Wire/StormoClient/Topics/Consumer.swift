public import Logging
public import Wire

/// Where a reader begins that has no position yet.
public enum StartPosition: Sendable, Hashable {
    /// At the first record left.
    case earliest
    /// Behind the last record.
    case latest
}

/// Reads all partitions of a topic as a member of a group: each partition is read by one member at a time (its lease is
/// a register of the group and partition), and goes on from the last commit when another member takes it over. Delivery
/// is at least once, in order within a partition.
public struct GroupConsumer: Sendable {
    /// The client to read through.
    public let client: StormoClient
    /// The topic; waited for when it does not exist yet.
    public let topic: String
    /// The group's name.
    public let group: String
    /// Where the group begins when it first reads the topic. Partitions that are added later are read from their beginning.
    public let start: StartPosition
    /// What becomes of records that cannot be handled; nil to try for ever.
    public let deadLetters: DeadLetterPolicy?
    /// How long what was handled may wait to be committed, in milliseconds, 0 to 1,000: under a steady flow of few records at a
    /// time, commits cost more than the records. As much more comes again when the member dies.
    public let commitMs: UInt64
    /// Records that `handle` gets at once, at most, when each part is to be committed by itself: for work that must be repeated as seldom
    /// as possible. Nil for as many as come together.
    public let partMax: Int?
    /// Whether no other process has the client's name at the same time: then a member that ended without leaving, and was started again
    /// under its name, has its partitions back at once instead of when their leases end (as Kafka's static members, KIP-345).
    public let isStaticMember: Bool
    /// Where it logs what it does.
    public let logger: Logger

    /// A member of a group; nothing happens before `run`.
    public init(
        client: StormoClient, topic: String, group: String, start: StartPosition = .earliest,
        deadLetters: DeadLetterPolicy? = nil, commitMs: UInt64 = 0, partMax: Int? = nil, isStaticMember: Bool = false,
        logger: Logger = Logger(label: "stormo")
    ) {
        self.client = client
        self.topic = topic
        self.group = group
        self.start = start
        self.deadLetters = deadLetters
        self.commitMs = min(commitMs, 1_000)
        self.partMax = partMax.map { max(1, $0) }
        self.isStaticMember = isStaticMember
        self.logger = logger
    }

    /// Reads until the task is cancelled. `handle` gets the records of one partition in order (partitions run
    /// concurrently); their offsets are committed after it returns, within `commitMs`. When it throws, the same records come again after a
    /// growing pause; with `deadLetters` one by one, and those that fail too often are put aside. Members share the
    /// partitions evenly; one that comes or goes only moves what has to move. Unreachable clusters are waited for. On
    /// cancellation the leases are given back.
    public func run(_ handle: @escaping @Sendable ([PositionedRecord]) async throws -> Void) async throws {
        try await run(onLoss: { _ in }, handle)
    }

    /// The same, and calls `onLoss` when retention has deleted records that the group had not read, before the group's position
    /// moves past them.
    public func run(
        onLoss: @escaping @Sendable (RetentionLoss) -> Void,
        _ handle: @escaping @Sendable ([PositionedRecord]) async throws -> Void
    ) async throws {
        try await GroupReader(consumer: self, onLoss: onLoss).run { _, _ in PartitionJob(handle: handle) }
    }

    /// Reads each partition with a job of its own, made whenever this member takes the partition. `start` is the group's
    /// position there, nil if it has none.
    package func run(
        perPartition makeJob: @escaping @Sendable (_ partition: UInt32, _ start: Offset?) -> PartitionJob
    ) async throws {
        try await GroupReader(consumer: self, onLoss: { _ in }).run(makeJob)
    }
}

/// Reads all partitions of a topic without a group: every tail gets every record.
public struct TopicTail: Sendable {
    /// The client to read through.
    public let client: StormoClient
    /// The topic; waited for when it does not exist yet.
    public let topic: String
    /// Where it logs what it does.
    public let logger: Logger

    /// A tail; nothing happens before `run`.
    public init(client: StormoClient, topic: String, logger: Logger = Logger(label: "stormo")) {
        self.client = client
        self.topic = topic
        self.logger = logger
    }

    /// Reads until the task is cancelled, from `positions` (next offset by partition) and for partitions not named
    /// there from `start`. `handle` is called for one partition's records at a time, in order, with the position behind
    /// them. Unreachable clusters are waited for.
    public func run(
        from positions: [UInt32: Offset] = [:], start: StartPosition = .latest,
        _ handle: @escaping @Sendable (_ records: [PositionedRecord], _ next: RecordPosition) async throws -> Void
    ) async throws {
        try await run(from: positions, start: start, onLoss: { _ in }, handle)
    }

    /// The same, and calls `onLoss` when retention has deleted records that the tail had not read.
    public func run(
        from positions: [UInt32: Offset] = [:], start: StartPosition = .latest,
        onLoss: @escaping @Sendable (RetentionLoss) -> Void,
        _ handle: @escaping @Sendable (_ records: [PositionedRecord], _ next: RecordPosition) async throws -> Void
    ) async throws {
        try await TailReader(tail: self, onLoss: onLoss).run(from: positions, start: start, handle)
    }

    /// Reads every record after the offsets, by partition, of the topic with the id `incarnation`. Other partitions, and a topic
    /// with another id, are newer than those offsets and are read from their beginning.
    package func run(
        after offsets: [Offset], of incarnation: String?,
        _ handle: @escaping @Sendable (_ records: [PositionedRecord], _ next: RecordPosition) async throws -> Void
    ) async throws {
        let positions = Dictionary(uniqueKeysWithValues: zip(UInt32(0)..., offsets))
        try await TailReader(tail: self, onLoss: { _ in }).run(
            from: positions, of: incarnation, start: .earliest, handle)
    }
}
