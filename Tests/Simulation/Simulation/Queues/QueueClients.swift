import QueueCore
import Wire

/// The next step of a queue's producer, workers or gateways. A gateway's step is void once its `run` has crashed.
enum QueueStep {
    case produce
    case work(worker: Int)
    case fetch(gateway: Int, run: Int, from: Offset)
    case publish(gateway: Int, run: Int, QueueLetter)
    /// A gateway waits no longer for the answer to a request.
    case giveUp(request: Int)
}

/// A gateway's share of a queue, as the client library keeps it. A crash loses all of it.
struct SimulatedGateway {
    /// A command, with the index of its `QueueHistory.Settlement`.
    typealias Command = (command: QueueCommand, settlement: Int?)

    /// The round under way.
    struct Flight {
        let request: Int
        let round: QueueRound
        let commands: [Command]
        let claims: [(worker: Int, claim: QueueClaim)]
        let planned: QueueHistory.Moment
    }

    let skewMs: Int64
    var run = 0
    var register = QueueRegister(initial: QueueState(next: 0))
    var records = QueueRecords()
    var commands: [Command] = []
    /// Workers that wait for messages.
    var receivers: [Int] = []
    var flight: Flight?
    var isFetching = false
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
        range.filter { removed[$0] == nil }.map {
            QueueRecords.Item(offset: $0, record: Record(key: keys[Int($0)], value: [], timestampMs: $0))
        }
    }
}

/// All clients of a scenario's queue.
struct QueueClients {
    /// The numbers of their requests. Members of groups use the same, in other scenarios.
    static let numbers = GroupClients.numbers
    static let key = QueueKey.state(queue: "q", id: 1, partition: 0).key

    var dice = Dice(seed: 0, Scenario.queueDice)
    var gateways: [SimulatedGateway] = []
    /// The messages that each worker holds.
    var held: [[QueueDelivery]] = []
    var log = SimulatedLog()
    var history = QueueHistory()
    /// The newest state that a gateway has written or read. A write with an unknown outcome shows only in a later read.
    var latest = (state: QueueState(next: 0), version: Ballot.zero)
    /// The message that its worker never finishes, once the faults are over.
    var slowOffset: Offset?
    var requests = 0
    var endsMs: UInt64 = 0
    var isOver = false
}
