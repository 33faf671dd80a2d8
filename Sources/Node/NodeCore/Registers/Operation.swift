import DequeModule
import Wire

/// What an operation is for, and where its result goes.
enum Requester {
    /// A client of this node.
    case client(ChannelID, RequestID)
    /// A scan that settles one of its keys: the operation, its round, and the place in its page.
    case scan(OperationID, round: UInt32, item: Int)
    /// A partition that reads or changes its configuration.
    case partition(PartitionID, PartitionStep)
    /// An operator's election of a primary.
    case election(UInt64)
    /// A topic being created or described.
    case topic(ProcedureID, step: Int)
    /// A topic whose partitions are led here, and that may be gone.
    case topicReview(TopicID)
    /// A page of the queues and groups that the default retention waits for.
    case readerCensus
    /// Where the replicas of partitions are, and where they should be.
    case balance(PartitionBalancer.Step)
    /// A change of the ring.
    case ring(RingStep)
    /// A page that is copied, of a run of the copying.
    case transferPage(TransferPurpose, UInt64)
    /// A key of that page whose copies differ.
    case transferKey(TransferPurpose, UInt64, Key)
    /// A page of a node's votes, for a `VoteTransfer`.
    case votesPage(UInt64, NodeID)
    /// A page of a scan that begins a watch.
    case watchPage(WatchPage)
    /// A changed key of a watched prefix.
    case watchKey([UInt8], Key)
    /// A changed key of a session's set.
    case keySetRead(session: UInt64, Key)
    /// The members that are to report their changes under a prefix.
    case watchSubscribe([UInt8])
    /// A hint that is being delivered, by the place where it is kept.
    case hint(Key)
    /// A replica's tree of a range that is compared.
    case repairTree(UInt64, NodeID)
    /// The other replicas' registers of a range that differs.
    case repairPage(UInt64)
    /// A register that differs.
    case repairKey(UInt64)
    /// All replicas' word on cells that could be dropped.
    case repairCollect(UInt64)
    /// A serial read that also frees the value if it has expired.
    case expirySweep
    /// A damaged register that is repaired under a ballot.
    case recover(Key, Ballot)
    indirect case transaction(TransactionStep)
    /// The round of a lane of timers.
    indirect case timer(Key, TimerRound.Step)
    /// Nobody.
    case nobody
}

/// What an operation came to.
enum OperationResult {
    /// The newest cell and the ballot under which a majority has it; its expiry has not been judged.
    case read(AcceptedCell?)
    case written(WriteAnswer)
    case scanned(ScanAnswer)
    /// What the asked nodes have answered, by their place among those asked.
    case answers([Message?])
    case failed(ErrorCode, String)
}

/// The place of an operation in the table, with the generation of its use.
struct OperationID: Hashable {
    let slot: Int
    let generation: UInt64
}

/// A register operation that this node coordinates. A class: the table holds the only lasting reference, and rounds
/// change it in place.
final class Operation {
    /// What is wanted.
    enum Goal {
        case read(Consistency)
        case write(RegisterChange, Consistency)
        case scan(ScanRequest)
        /// Reads surely, and counts a cell that a hint has kept as one more copy.
        indirect case deliver(Cell)
        /// Reads surely, and counts a copy that a replica was seen to have, whether that one is among those that answer or
        /// not: else it would be skipped whenever the others are faster.
        indirect case settle(AcceptedCell)
        /// Asks nodes one question and hands their answers on.
        indirect case fanOut(Message, ReplicaSet)

        /// What the operation brings to be proposed without having been promised it: only a higher ballot may carry it.
        var newestKnown: Ballot? {
            switch self {
            case .deliver(let kept): kept.version
            case .settle(let seen): seen.ballot
            case .read, .write, .scan, .fanOut: nil
            }
        }
    }

    /// Why a ballot is being prepared.
    enum Purpose {
        /// To change the newest cell.
        case change
        /// To find out what became of versions proposed before.
        case resolve
        /// To read surely: after a write-back was refused, or since it was asked for.
        case read
        /// From the beginning: nothing has been proposed yet.
        case restart
    }

    /// What follows once a quorum has accepted.
    enum Commit {
        /// The operation's own new cell: done.
        case ownWrite
        /// The newest cell, unchanged; then this is the result.
        indirect case then(OperationResult)
    }

    /// Where it stands.
    enum Phase {
        /// Behind other operations on its key.
        case queued
        /// Asks a majority for the highest ballot, before it writes a key that others write too.
        case queryingBallots
        /// Waits for copies.
        case reading
        /// Writes the newest copy back to those that lack it.
        indirect case writingBack(AcceptedCell)
        /// Waits for promises.
        case preparing(Purpose)
        /// Waits for acceptances.
        case accepting(Commit)
        /// Waits for a moment before the next attempt.
        case pausing(untilMs: UInt64, Purpose)
        /// Its key has an intent, or another writer has a turn. It is outside its `KeyQueue`, and tries again at this time.
        case suspended(untilMs: UInt64)
        /// Waits for pages, then for its unsettled keys.
        case scanning
        /// Waits for answers to hand on.
        case fanningOut
        /// No replica has taken it; it is answered when its hints are durable.
        case hinting
        /// It has been answered; the last replicas' acknowledgements may still come.
        case awaitingLate
    }

    let id: OperationID
    let key: Key
    let goal: Goal
    /// How it takes its turn among the operations of its key.
    let access: KeyQueue.Access
    /// Whether it depends on what is there.
    let isConditional: Bool
    /// Nil unless it is a write. Like the two above, it spares every answer a copy of `goal`.
    private let writeConsistency: Consistency?
    let requester: Requester
    let deadlineMs: UInt64
    let startedMs: UInt64
    var phase: Phase = .queued
    /// Who is asked.
    var replicaSet: ReplicaSet
    /// The present round, numbered through all operations that use the slot.
    var round: UInt32 = 0
    var roundStartedMs: UInt64 = 0
    var attempts = 0
    /// The ballot of the present round, and the cell it proposes.
    var ballot = Ballot.zero
    var proposal: Cell?
    /// The later ballot that the round asks the replicas to promise along; zero for none.
    var nextBallot = Ballot.zero
    /// All versions that this operation has proposed.
    var versions: [Ballot] = []
    /// The overwrites of the key that waited right before this one and are done with it, and the versions that they are answered with.
    var overwritten: [(OperationID, Ballot?)] = []
    /// Whether a majority reported its highest ballot before the first version was made.
    var hasQueriedBallots = false
    /// Whether `SlotMigration` had ended before its present rounds began, so that an intent which they find means nothing.
    var ignoresIntents = false
    /// Whether it has waited for a distant client's turn.
    var hasWaitedForTurn = false
    /// No version that this operation makes is later.
    var versionBound: HybridTime?
    /// What the version of its own change has in place of the node; 0 for a write without a name.
    var name: UInt64 = 0
    /// The milliseconds by which expiry is judged.
    var stampMs: UInt64 = 0
    /// Greatest hybrid time of the answers of this round, in milliseconds.
    var answeredMs: UInt64 = 0

    // The answers of the present round, one bit for each replica.
    var asked: UInt64 = 0
    var answered: UInt64 = 0
    var yes: UInt64 = 0
    var definite: UInt64 = 0
    /// Who takes nothing at present: its disk is full, or it has too much to do.
    var unwilling: UInt64 = 0
    /// Who states that the next ballot is promised.
    var promisedNext: UInt64 = 0
    /// Who has a later cell than the one proposed.
    var passed: UInt64 = 0
    /// The replicas that had not responded when the latest round timed out. It outlasts that round.
    var overdue: UInt64 = 0
    var newest: AcceptedCell?
    /// Who holds `newest`.
    var holders: UInt64 = 0
    /// Greatest ballot seen in refusals.
    var seen = Ballot.zero
    var failure: (ErrorCode, String)?
    /// What it holds of a share of `OperationMemory`, in bytes.
    var heldBytes = 0
    /// The state of a scan.
    var scanMerge: ScanMerge?
    var scanProgress: ScanProgress?
    /// The answers that are collected.
    var answers: [Message?] = []

    init(
        id: OperationID, key: Key, goal: Goal, requester: Requester, set: ReplicaSet, startedMs: UInt64,
        deadlineMs: UInt64
    ) {
        self.id = id
        self.key = key
        self.goal = goal
        self.requester = requester
        self.replicaSet = set
        self.startedMs = startedMs
        self.deadlineMs = deadlineMs
        switch goal {
        case .write(let change, let consistency):
            (isConditional, writeConsistency) = (change.isConditional, consistency)
            access = consistency == .quorum && !change.isConditional ? .overwrite : .write
        case .read: (access, isConditional, writeConsistency) = (.read, false, nil)
        case .scan, .deliver, .settle, .fanOut:
            (access, isConditional, writeConsistency) = (.write, false, nil)
        }
    }

    /// Who is asked, in order.
    var replicas: [NodeID] { replicaSet.nodes }

    /// Whether these replicas are enough for the present round. A conditional change is true at a majority only, whatever
    /// was asked for.
    func isEnough(_ bits: UInt64) -> Bool {
        guard let consistency = writeConsistency, consistency != .quorum, case .accepting(.ownWrite) = phase else {
            return replicaSet.isQuorum(bits)
        }
        switch consistency {
        case .one, .any: return isConditional ? replicaSet.isQuorum(bits) : bits != 0
        case .all: return bits == replicaSet.all
        default: return replicaSet.isQuorum(bits)
        }
    }

    /// Whether it is a put that one copy is enough for; it has no order among other writes to keep.
    var needsOneCopy: Bool { (writeConsistency == .one || writeConsistency == .any) && !isConditional }

    /// Whether a durable hint counts as a copy.
    var takesHints: Bool { writeConsistency == .any && !isConditional }

    /// Replicas that were asked and have not answered.
    var outstanding: UInt64 { asked & ~answered }

    /// Whether a scan reports deletions too.
    var listsTombstones: Bool {
        if case .watchPage = requester { return true }
        return false
    }

    /// The time from which a scan has to report deletions; nil if it has to report all.
    var deletedSinceMs: UInt64? {
        switch requester {
        case .watchPage(.snapshot(_, let page)): page.isFirstScan ? page.from.time.milliseconds : nil
        case .watchPage: nil
        default: .max
        }
    }

    /// The version that a compare-and-set expects.
    var expectedVersion: Ballot? {
        switch goal {
        case .write(.put(_, _, .version(let version)), _), .write(.delete(.version(let version)), _): version
        default: nil
        }
    }

    /// Whether it only reads, so that others that read may run beside it.
    var isRead: Bool { access == .read }
}

/// The operations in flight, in a table whose slots are used again.
///
/// An answer finds its operation by its request id alone: fourteen bits of slot and eighteen bits that number the rounds
/// of all operations that the slot ever had. A replica that was held up answers late, and its answer must not be taken
/// for one to a later operation, perhaps on another key; so a number comes back only after many rounds: slots are used
/// in turn, at least `turnSlots` of them, which makes 268 million rounds.
struct OperationTable {
    private var slots: [Operation?] = []
    private var generations: [UInt64] = []
    private var rounds: [UInt32] = []
    private var free: Deque<Int> = []
    private(set) var count = 0

    // Few enough to look through at every tick.
    private static let turnSlots = 1_024
    private static let roundBits: UInt32 = 18
    private static let roundMask: UInt32 = 1 << roundBits - 1

    /// Operations at a time whose slots have a number on the wire.
    static let slotsMax = 1 << (32 - Int(roundBits))

    /// Requests whose round is 0, which no operation has.
    static func foreignRequest(_ number: UInt32) -> RequestID {
        RequestID((number % UInt32(slotsMax)) << roundBits)
    }

    /// The number of such a request; 0 when it is an operation's.
    static func number(ofForeign request: RequestID) -> UInt32 {
        request.rawValue & roundMask == 0 ? request.rawValue >> roundBits : 0
    }

    /// Slots to look through.
    var indices: Range<Int> { slots.indices }

    /// The id that the next operation gets.
    mutating func nextID() -> OperationID {
        if slots.count >= Self.turnSlots, let slot = free.popFirst() {
            return OperationID(slot: slot, generation: generations[slot])
        }
        slots.append(nil)
        generations.append(0)
        rounds.append(0)
        return OperationID(slot: slots.count - 1, generation: 0)
    }

    mutating func insert(_ operation: Operation) {
        slots[operation.id.slot] = operation
        count += 1
    }

    mutating func remove(_ operation: Operation) {
        guard contains(operation) else { return }
        let slot = operation.id.slot
        slots[slot] = nil
        generations[slot] += 1
        free.append(slot)
        count -= 1
    }

    /// Whether an operation is still in flight.
    func contains(_ operation: Operation) -> Bool { slots[operation.id.slot] === operation }

    /// The operation in a slot, if any.
    func operation(at slot: Int) -> Operation? { slots[slot] }

    /// Numbers the next round of an operation. Never 0, which would make the request a one-way frame.
    mutating func nextRound(of operation: Operation) -> UInt32 {
        let slot = operation.id.slot
        rounds[slot] = rounds[slot] == Self.roundMask ? 1 : rounds[slot] + 1
        return rounds[slot]
    }

    /// The request id of an operation's present round.
    func requestID(of operation: Operation) -> RequestID {
        RequestID(UInt32(operation.id.slot) << Self.roundBits | operation.round)
    }

    /// The operation whose present round a request id names.
    func find(_ request: RequestID) -> Operation? {
        let slot = Int(request.rawValue >> Self.roundBits)
        guard slots.indices.contains(slot), let operation = slots[slot],
            operation.round == request.rawValue & Self.roundMask
        else { return nil }
        return operation
    }

    /// The operation of an id; nil when it is over.
    subscript(id: OperationID) -> Operation? {
        guard let operation = slots[id.slot], operation.id == id else { return nil }
        return operation
    }
}
