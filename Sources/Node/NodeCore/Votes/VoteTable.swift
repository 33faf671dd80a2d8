import Wire

/// A vote in a replica's memory. A class: the indexes of `VoteTable` share it.
final class Vote {
    var stored: StoredVote
    /// The number of its local key.
    let number: Int
    /// When it was given or read from the disk, by the monotonic clock.
    let sinceMs: UInt64
    /// The entry that stores it.
    var storedAt = JournalSequence.start
    /// When the replica has learned of its commit. That is not stored, so a restart makes it undecided again.
    var committedMs: UInt64?
    /// The entry with which its cells are durable; nil unless it has stored all of them.
    var cellsAt: JournalSequence?
    /// One bit for each batch that is known to be below its high watermark.
    var published: UInt32 = 0
    /// When the first voter recovers it.
    var dueMs: UInt64
    var wasRecovered = false

    init(_ stored: StoredVote, number: Int, sinceMs: UInt64, dueMs: UInt64) {
        (self.stored, self.number, self.sinceMs, self.dueMs) = (stored, number, sinceMs, dueMs)
        committedMs = stored.isCopy ? sinceMs : nil
    }

    var plan: VotePlan { stored.plan }

    var openPartitions: [PartitionID] {
        stored.plan.batches.indices.filter { published & 1 << $0 == 0 }.map { stored.plan.batches[$0].partition }
    }

    var ownedEntries: [VotePlan.Entry] { zip(stored.plan.keys, stored.owned).filter(\.1).map(\.0) }

    /// A lock of this age refuses requests, so that it cannot fill the table of parked ones.
    func isOverdue(_ context: NodeContext) -> Bool { context.nowMs >= sinceMs + context.limits.transactions.overdueMs }
}

/// A replica's votes, the keys that they lock, and the requests that wait for those.
struct VoteTable {
    private struct Use {
        let vote: Vote
        /// The key's place in the plan.
        let index: Int

        var writes: Bool { vote.stored.plan.keys[index].cell != nil }
        var isLock: Bool { vote.committedMs == nil && vote.stored.owned[index] }
    }

    private var votes: [Ballot: Vote] = [:]
    private var uses: [Key: [Use]] = [:]
    /// How many votes have an open batch for each partition.
    private var openBatches: [PartitionID: Int] = [:]
    /// The partitions that had an overdue batch at the last review.
    private var stalled: Set<PartitionID> = []
    private var parked: [Key: [ParkedStep]] = [:]
    private var parkedCount = 0
    private var parkedBytes = 0
    /// Steps that may run again.
    private var released: [ParkedStep] = []
    /// Numbers below `nextNumber` that no vote has.
    private var freeNumbers: [Int] = []
    private var nextNumber = 0
    private(set) var bytes = 0

    var isEmpty: Bool { votes.isEmpty }

    var count: Int { votes.count }

    /// In the order of their ids.
    var all: [Vote] { votes.values.sorted { $0.stored.plan.id < $1.stored.plan.id } }

    /// In no order.
    func overdue(_ context: NodeContext) -> [Vote] { votes.values.filter { $0.isOverdue(context) } }

    subscript(id: Ballot) -> Vote? { votes[id] }

    // MARK: A vote's life

    /// Adds a vote under a free number, or under the one that it has on the disk.
    mutating func add(_ stored: StoredVote, number known: Int? = nil, dueMs: UInt64, nowMs: UInt64) -> Vote {
        let number = known ?? freeNumbers.last ?? nextNumber
        if number >= nextNumber {
            freeNumbers += nextNumber..<number
            nextNumber = number + 1
        } else if let place = freeNumbers.lastIndex(of: number) {
            freeNumbers.remove(at: place)
        }
        let vote = Vote(stored, number: number, sinceMs: nowMs, dueMs: dueMs)
        votes[stored.plan.id] = vote
        bytes += stored.plan.bytes
        for (index, entry) in stored.plan.keys.enumerated() {
            uses[entry.key, default: []].append(Use(vote: vote, index: index))
        }
        for batch in stored.plan.batches { openBatches[batch.partition, default: 0] += 1 }
        return vote
    }

    mutating func markPublished(_ bits: UInt32, of vote: Vote) {
        for (index, batch) in vote.plan.batches.enumerated() where bits & ~vote.published & 1 << index != 0 {
            openBatches[batch.partition] = openBatches[batch.partition].flatMap { $0 > 1 ? $0 - 1 : nil }
            stalled.remove(batch.partition)
        }
        vote.published |= bits
    }

    mutating func remove(_ vote: Vote) {
        markPublished(vote.plan.allBatches, of: vote)
        votes[vote.plan.id] = nil
        bytes -= vote.plan.bytes
        freeNumbers.append(vote.number)
        for entry in vote.plan.keys {
            uses[entry.key]?.removeAll { $0.vote === vote }
            if uses[entry.key]?.isEmpty == true { uses[entry.key] = nil }
        }
    }

    mutating func reviewPartitions(_ context: NodeContext) {
        let overdueMs = context.limits.transactions.overdueMs
        let overdue = votes.values.filter { vote in vote.committedMs.map { context.nowMs >= $0 + overdueMs } ?? false }
        stalled = Set(overdue.flatMap(\.openPartitions))
    }

    // MARK: What votes forbid

    /// The undecided vote that a read of the key has to wait for, or with `forWriting` a write.
    func lock(on key: Key, forWriting: Bool) -> Vote? {
        uses[key]?.first { $0.isLock && (forWriting || $0.writes) }?.vote
    }

    /// Whether a vote, even a committed one, has the key in its plan.
    func mentions(_ key: Key) -> Bool { uses[key] != nil }

    /// Whether a vote with a later id writes the key.
    func writes(_ key: Key, after ballot: Ballot) -> Bool {
        uses[key]?.contains { $0.writes && $0.vote.plan.id > ballot } ?? false
    }

    /// Whether a vote writes the key and has an open batch, for one of `batches`' partitions or else for any.
    func hasOpenBatch(after key: Key, among batches: [VotePlan.Batch]? = nil) -> Bool {
        uses[key]?.contains { use in
            use.writes
                && use.vote.openPartitions.contains { open in batches?.contains { $0.partition == open } ?? true }
        } ?? false
    }

    /// One sick partition may take only a quarter of the votes.
    func isBackedUp(_ partition: PartitionID, _ context: NodeContext) -> Bool {
        stalled.contains(partition) || openBatches[partition] ?? 0 > context.limits.transactions.votesMax / 4
    }

    /// The lowest id of the votes that have an open batch for the partition.
    func oldestOpen(for partition: PartitionID) -> Ballot? {
        guard openBatches[partition] != nil else { return nil }
        return votes.lazy.filter { $0.value.openPartitions.contains(partition) }.map(\.key).min()
    }

    /// The locked keys that a scan of a prefix lists, in no order, each with one attempt that locks it.
    func locks(under prefix: [UInt8]) -> [(key: Key, attempt: Ballot)] {
        uses.compactMap { key, uses in
            key.isListed(under: prefix) ? uses.first(where: \.isLock).map { (key, $0.vote.plan.id) } : nil
        }
    }

    // MARK: Parked requests

    func hasParked(on key: Key) -> Bool { parked[key] != nil }

    /// Returns false at a bound.
    mutating func park(_ step: ParkedStep, on key: Key, limits: CoreLimits.Loads) -> Bool {
        guard parkedCount < limits.lookupStepsMax, parkedBytes < limits.payloadBytesMax else { return false }
        parked[key, default: []].append(step)
        (parkedCount, parkedBytes) = (parkedCount + 1, parkedBytes + step.payloadBytes)
        return true
    }

    /// Lets the requests for a vote's keys run again, and returns the keys for which a conditional write was among them.
    mutating func releaseRequests(behind vote: Vote) -> [Key] {
        guard !parked.isEmpty else { return [] }
        return vote.plan.keys.map(\.key).filter { key in
            let steps = parked.removeValue(forKey: key) ?? []
            parkedCount -= steps.count
            parkedBytes -= steps.reduce(0) { $0 + $1.payloadBytes }
            released += steps
            return steps.contains(where: \.isConditionalWrite)
        }
    }

    mutating func takeReleased() -> [ParkedStep] { exchange(&released, with: []) }
}

extension ParkedStep {
    /// The request to a replica, and where its response goes.
    var replicaRequest: (message: Message, channel: ChannelID, id: RequestID)? {
        switch self {
        case .request(let channel, _, let header, let message): (message, channel, header.requestID)
        case .ownRequest(let header, let message): (message, .own, header.requestID)
        default: nil
        }
    }

    fileprivate var isConditionalWrite: Bool {
        switch replicaRequest?.message {
        case .prepare?: true
        case .accept(let accept)?: accept.next != nil
        default: false
        }
    }
}

extension Key {
    /// Whether a scan of the prefix covers the key. Only a prefix of system keys lists those.
    func isListed(under prefix: [UInt8]) -> Bool { bytes.starts(with: prefix) && (prefix.first == 0 || !isSystem) }
}
