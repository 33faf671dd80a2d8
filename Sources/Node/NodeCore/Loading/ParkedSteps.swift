import Wire

/// A step of the core that needs data from the disk. It is parked before it has decided anything, and it runs again from its
/// beginning once the data is loaded. It carries only its input, so everything else is checked against the state of that later
/// moment.
enum ParkedStep {
    /// Another node's request to this replica.
    case request(ChannelID, peer: NodeID, FrameHeader, Message)
    /// A request of this node's coordinator to its own replica. The header holds the time and the epoch of the request.
    case ownRequest(FrameHeader, Message)
    /// A one-way message about a partition. Its sender repeats it when it is lost.
    case message(Message, from: NodeID)
    case fetch(WaitingFetch)
    case offset(OffsetRequest, ChannelID, RequestID)
    case tagged(PublishTagged, ChannelID, RequestID)
    /// The result of an operation of a transfer or a comparison, each of which has at most one page under way.
    case result(OperationResult, Requester)
    case job(Job)

    /// Work that the node starts by itself. Each job is parked at most once at a time.
    enum Job: Hashable {
        case shipping(PartitionID, to: NodeID)
        case retention(PartitionID)
        case compaction
        case inspection(PartitionID)
        case scrub
        case clearing
        case expirySweep
        case hints
        case census
        case timerSearch
        case timers
        case requestedTrees
        case ownTree
    }

    /// Whether others decide how many of these arrive, so that `CoreLimits.Loads` has to bound them.
    fileprivate var isRefusable: Bool {
        switch self {
        case .request, .ownRequest, .message, .fetch, .offset, .tagged: true
        case .result, .job: false
        }
    }

    /// Bytes of the values and batches that the step holds.
    var payloadBytes: Int {
        switch self {
        case .request(_, _, _, .accept(let accept)), .ownRequest(_, .accept(let accept)): accept.cell.contentBytes
        case .request(_, _, _, .voteRequest(let vote)), .ownRequest(_, .voteRequest(let vote)): vote.plan.bytes
        case .message(.append(let append), _): append.batches.reduce(0) { $0 + $1.encodedCount }
        case .message(.batchCopies(let copies), _): copies.batches.reduce(0) { $0 + $1.encodedCount }
        case .tagged(let tagged, _, _): tagged.batch.encodedCount
        default: 0
        }
    }
}

/// The steps that wait for loads. Steps that need the same reads share one load and keep their order, so the requests for one
/// key, and the appends to one log, do not overtake each other.
struct ParkedSteps {
    private struct Load {
        let reads: [StoreRead]
        var steps: [ParkedStep]
    }

    private let limits: CoreLimits.Loads
    private var loads: [LoadID: Load] = [:]
    private var ids: [[StoreRead]: LoadID] = [:]
    private var jobs: Set<ParkedStep.Job> = []
    private var lastID: UInt64 = 0
    private var bulkCount = 0
    private var payloadBytes = 0
    private(set) var count = 0

    init(limits: CoreLimits.Loads) { self.limits = limits }

    enum ParkAction {
        /// The step waits for a new load, which the shell has to start.
        case startLoad(LoadID)
        /// The step waits for a load that is under way.
        case wait
        /// A bound is reached, and the step is not kept.
        case refuse
    }

    mutating func park(_ step: ParkedStep, needing reads: [StoreRead]) -> ParkAction {
        if case .job(let job) = step, !jobs.insert(job).inserted { return .wait }
        let isBulk = reads.isBulk
        let hasRoom = isBulk ? bulkCount < limits.bulkStepsMax : count - bulkCount < limits.lookupStepsMax
        let fits = step.payloadBytes == 0 || payloadBytes < limits.payloadBytesMax
        guard hasRoom && fits || !step.isRefusable else { return .refuse }
        count += 1
        bulkCount += isBulk ? 1 : 0
        payloadBytes += step.payloadBytes
        if let id = ids[reads] {
            loads[id]?.steps.append(step)
            return .wait
        }
        lastID += 1
        let id = LoadID(lastID)
        ids[reads] = id
        loads[id] = Load(reads: reads, steps: [step])
        return .startLoad(id)
    }

    /// Removes and returns the steps that waited for a load, oldest first.
    mutating func release(_ id: LoadID) -> [ParkedStep] {
        guard let load = loads.removeValue(forKey: id) else { return [] }
        ids[load.reads] = nil
        count -= load.steps.count
        if load.reads.isBulk { bulkCount -= load.steps.count }
        for step in load.steps {
            payloadBytes -= step.payloadBytes
            if case .job(let job) = step { jobs.remove(job) }
        }
        return load.steps
    }
}

extension NodeContext {
    /// Returns true when the store can serve a read from memory. Otherwise it parks the step, which must return at once.
    @inline(__always)
    mutating func isLoaded(_ read: StoreRead, orPark step: @autoclosure () -> ParkedStep) -> Bool {
        if store.isInMemory(read) { return true }
        park(step(), needing: [read])
        return false
    }

    /// The same for several reads. A load serves only the run that follows it, so a step lists all reads that it has made in this
    /// run and will make again.
    mutating func areLoaded(_ reads: [StoreRead], orPark step: @autoclosure () -> ParkedStep) -> Bool {
        if reads.allSatisfy(store.isInMemory) { return true }
        park(step(), needing: reads)
        return false
    }

    private mutating func park(_ step: ParkedStep, needing reads: [StoreRead]) {
        switch parked.park(step, needing: reads) {
        case .startLoad(let id): outputs.append(.load(id, reads))
        case .wait: break
        case .refuse: refuseAsOverloaded(step)
        }
    }

    private mutating func refuseAsOverloaded(_ step: ParkedStep) {
        counters[.overloaded] += 1
        let detail = "too many requests wait for reads from \(identity.name)'s disk: try again after a pause"
        switch step {
        case .request(let channel, _, let header, _): refuse(channel, header.requestID, .overloaded, detail)
        case .ownRequest(let header, _):
            post(.answer(header.requestID, .error(ErrorMessage(code: .overloaded, detail: detail))))
        case .fetch(let waiting): refuse(waiting.channel, waiting.request, .overloaded, detail)
        case .offset(_, let channel, let request), .tagged(_, let channel, let request):
            refuse(channel, request, .overloaded, detail)
        case .message, .result, .job: break
        }
    }
}
