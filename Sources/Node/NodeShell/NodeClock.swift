import NodeCore
import NodeStorage
import Wire
import WireTransport

/// Drives a node's `ClusterClock`: reads the host's clocks, asks the other nodes for theirs, and stores the agreed time.
struct NodeClock {
    enum Reception {
        case otherFrame
        case untimed
        case timed(roundTripMs: UInt64)
    }

    private static let reviewIntervalMs: UInt64 = 100
    /// Any id that no operation uses will do, because responses are recognised by their type.
    private static let requestID = Node.foreignRequest(1)

    private var cluster: ClusterClock
    private var agreed: AgreedTime
    private var notes = ClockNotes()
    /// When each unanswered request was sent. A connection carries one at a time, so a response cannot be taken for a later one's.
    private var sentMs: [ObjectIdentifier: UInt64] = [:]
    private var nextPollMs: UInt64 = 0
    private var nextReviewMs: UInt64 = 0
    /// The millisecond in which the host was last found not to have slept.
    private var awakeMs: UInt64 = 0
    private var reportedHistory = ClockHistory()
    private var mayHistoryDiffer = true
    private var storedSteps: TimeSteps

    init(of core: borrowing Node, storage: StorageEngine) {
        agreed = AgreedTime(stored: storage.fact(.agreedTime))
        let floorMs = max(core.earlierTimeMs, agreed.storedMs ?? 0)
        storedSteps = StoredSteps.decode(
            storage.fact(.timeSteps), floorMs: floorMs, waitMs: core.limits.clockLeapWaitMs)
        cluster = ClusterClock(
            of: core.identity.id, limits: core.limits, floorMs: floorMs, isFloorAgreed: agreed.storedMs != nil,
            leads: agreed.leads, steps: storedSteps, at: Self.host)
        if let ring = core.ring { follow(ring) }
    }

    private static var host: HostClocks {
        HostClocks(
            wallMs: SystemClock.wallMs, monotonicMs: SystemClock.monotonicMs, suspendedMs: SystemClock.suspendedMs)
    }

    var standing: NodeTime.Standing { cluster.standing }
    var statistics: [NodeStatistics.Item] { cluster.statistics }

    /// A request can be the first thing that a woken node sees, so this looks for a suspension too.
    mutating func now() -> NodeTime {
        let nowMs = SystemClock.monotonicMs
        if exchange(&awakeMs, with: nowMs) != nowMs, cluster.needsReview(at: Self.host) {
            reviewCluster()
        }
        return cluster.time(atMs: nowMs)
    }

    /// Returns what the core has to know before it acts on the time. A step is journalled before it can raise the node's floor.
    mutating func takeChangedHistory(storingIn storage: StorageEngine) -> ClockHistory? {
        guard exchange(&mayHistoryDiffer, with: false) else { return nil }
        let history = cluster.history
        if storage.acceptsDeletions, exchange(&storedSteps, with: history.steps) != history.steps {
            _ = storage.apply(.fact(.timeSteps, StoredSteps.encode(history.steps)))
        }
        return exchange(&reportedHistory, with: history) == history ? nil : history
    }

    private mutating func reviewCluster(isConfirmed: Bool = false) {
        let host = Self.host
        if cluster.needsReview(at: host) { nextPollMs = 0 }
        cluster.review(at: host, isConfirmed: isConfirmed)
        mayHistoryDiffer = true
    }

    mutating func follow(_ ring: Ring) {
        cluster.set(
            members: ring.members.map(\.id), replicaSets: ring.segments.map(\.replicas), nowMs: SystemClock.monotonicMs)
        reviewCluster()
    }

    /// Accepts the hosts' clocks on an operator's word.
    mutating func confirm() { reviewCluster(isConfirmed: true) }

    /// Corrects and stores the time when that is due. Returns a line for the log if the clocks' relation has changed.
    mutating func review(storing storage: StorageEngine, of name: String) -> (NoteLevel, String)? {
        let nowMs = SystemClock.monotonicMs
        guard nowMs >= nextReviewMs else { return nil }
        nextReviewMs = nowMs + Self.reviewIntervalMs
        reviewCluster()
        let time = now()
        if storage.readOnlyReason == nil, let fact = agreed.renew(at: time, leads: cluster.leads) {
            _ = storage.apply(.fact(.agreedTime, fact))
        }
        return notes.next(cluster, atMs: time.wallMs, of: name)
    }

    // MARK: The exchange

    /// Returns the nodes that are to be asked now.
    mutating func beginPoll(among peers: some Collection<NodeID>) -> [NodeID] {
        let nowMs = SystemClock.monotonicMs
        guard nowMs >= nextPollMs else { return [] }
        nextPollMs = nowMs + cluster.pollIntervalMs(among: peers.count)
        return cluster.choosePeersToPoll(among: peers.sorted())
    }

    /// Returns the request for a node, unless it still owes a response.
    mutating func beginRequest(on connection: Connection) -> (message: Message, id: RequestID)? {
        guard sentMs[ObjectIdentifier(connection)] == nil else { return nil }
        sentMs[ObjectIdentifier(connection)] = SystemClock.monotonicMs
        return (.timeRequest, Self.requestID)
    }

    /// The steps go first, so that nobody takes this node's time without them.
    func respond(to request: RequestID, on connection: Connection) {
        if connection.version > 1, cluster.steps != TimeSteps() {
            connection.send(.timeSteps(cluster.steps), requestID: .oneWay, answer: true)
        }
        connection.send(.timeReading(cluster.reading(at: Self.host)), requestID: request, answer: true)
    }

    /// Takes in a response to `beginRequest`.
    mutating func receive(_ frame: Frame, on connection: Connection) -> Reception {
        if case .timeSteps(let steps) = frame.message {
            cluster.record(steps)
            mayHistoryDiffer = true
            return .untimed
        }
        guard case .timeReading(let reading) = frame.message else { return .otherFrame }
        guard let sentMs = sentMs.removeValue(forKey: ObjectIdentifier(connection)) else { return .untimed }
        let receivedMs = SystemClock.monotonicMs
        cluster.record(reading, of: connection.peer.id, sentMs: sentMs, receivedMs: receivedMs)
        if !standing.isKnown { nextReviewMs = 0 }
        return .timed(roundTripMs: receivedMs - sentMs)
    }

    mutating func forget(_ connection: Connection) { sentMs[ObjectIdentifier(connection)] = nil }
}
