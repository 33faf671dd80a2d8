import QueueCore
import Wire

/// The next step of a queue's producer, workers or gateways.
enum QueueStep {
    /// A gateway's step is void once its run has crashed.
    enum OfGateway {
        case serve(QueueRequest)
        case tick(atMs: UInt64)
        case verify
        /// Reads that repeat stand in for the nodes' signals. Each change is signalled once.
        case watch
        /// The deadline of a receive has passed.
        case expect(receive: UInt64)
    }

    case produce
    /// The operator redrives a message's first letter if it is open, and looks again so many times.
    case redrive(Offset, repeats: Int)
    case work(worker: Int)
    case gateway(Int, run: Int, OfGateway)
    /// A gateway waits no longer for the answer to a request.
    case giveUp(request: Int)
}

/// A gateway's share of a queue, as the client library keeps it. A crash loses all of it.
struct SimulatedGateway {
    /// A request to the queue's registers.
    enum Call {
        case round(settlements: [UInt64], planned: QueueHistory.Moment, written: QueueState?)
        case readState, watch
        case readLetters(redriving: Offset)
    }

    let skewMs: Int64
    var run = 0
    var scheduler: QueueScheduler
    var timerMs: UInt64?
    /// What was last signalled; nil while the scheduler wants no signals.
    var signalled: (end: Offset, version: Ballot)?
    var calls: [Int: Call] = [:]
    /// The worker of each receive.
    var receives: [UInt64: Int] = [:]
    /// Each one's index in the history, and when the write that applied it was planned.
    var settlements: [UInt64: (index: Int, effective: QueueHistory.Moment?)] = [:]
    var redrives: [UInt64: Offset] = [:]
}

/// One partition of a topic. The simulator's topics have their own scenarios, so a list stands in for the log here.
struct SimulatedLog {
    /// The key of each record that was ever published.
    private(set) var keys: [[UInt8]?] = []
    private(set) var firstOffset: Offset = 0
    /// When retention or compaction removed a record.
    private(set) var removed: [Offset: UInt64] = [:]

    var end: Offset { Offset(keys.count) }

    mutating func append(key: [UInt8]?) { keys.append(key) }

    mutating func retain(from first: Offset, at stamp: UInt64) {
        for offset in firstOffset..<first { removed[offset] = stamp }
        firstOffset = first
    }

    /// Removes a record if a later one has its key.
    mutating func compact(_ offset: Offset, at stamp: UInt64) {
        guard removed[offset] == nil, let key = keys[Int(offset)], keys[(Int(offset) + 1)...].contains(key) else {
            return
        }
        removed[offset] = stamp
    }

    func items(in range: Range<Offset>) -> [QueueRecords.Item] {
        range.filter { removed[$0] == nil }.map { QueueRecords.Item(offset: $0, record: record(at: $0)) }
    }

    func record(at offset: Offset) -> Record { Record(key: keys[Int(offset)], value: [], timestampMs: offset) }
}

/// All clients of a scenario's queue.
struct QueueClients {
    /// The numbers of their requests. Members of groups use the same, in other scenarios.
    static let numbers = GroupClients.numbers
    static let key = QueueKey.state(queue: "q", id: 1, partition: 0).key
    /// A message's first letter has the offset of the message.
    static let lettersKey = QueueKey.letters(queue: "q", id: 1).key

    var dice = Dice(seed: 0, Scenario.queueDice)
    var gateways: [SimulatedGateway] = []
    /// The messages that each worker holds.
    var held: [[QueueDelivery]] = []
    var log = SimulatedLog()
    /// They are plain keys that never change, so a table stands in for the cluster.
    var attachments: [QueueAttachment: [UInt8]] = [:]
    /// The settings that a gateway finds when it checks the queue.
    var policy = QueuePolicy(attemptsMax: 1, backoffMs: [], isOrdered: false)
    /// When each lease was first written.
    var leases: [QueueDelivery: QueueHistory.Moment] = [:]
    var history = QueueHistory()
    /// The newest state that a gateway has written or read. A write with an unknown outcome shows only in a later read.
    var latest = (state: QueueState(next: 0), version: Ballot.zero)
    /// What workers do with the first delivery of some messages once the faults are over. They acknowledge all others.
    var verdicts: [Offset: QueueVerdict] = [:]
    /// Whether the cluster has no room for dead letters, and for copies.
    var refuses = (letters: false, copies: false)
    var requests = 0
    /// The primary may have deleted the records of an owning queue up to here.
    var freedEnd: Offset = 0
    /// The end of the log at the first purge.
    var purgedEnd: Offset = 0
    var endsMs: UInt64 = 0
    /// Whether the workers leave the queue to a check.
    var areWorkersStopped = false
    var isOver = false
}
