import Wire

/// What a request is measured as. The raw values are labels in the metrics.
enum RequestKind: String, CaseIterable {
    /// Reading a key.
    case get
    /// Setting or deleting a key whatever it holds.
    case put
    /// A change of a key that depends on what is there, locks included.
    case cas
    /// Pages of keys.
    case scan
    /// Appending records to a topic.
    case publish
    /// A replica's part in an operation on a key that another node coordinates.
    case replica
    /// A transaction, until its response.
    case txn

    /// Nil for what waits on purpose (watches, fetches) and for what is not an operation on data.
    init?(_ message: Message) {
        switch message {
        case .readRequest: self = .get
        case .writeRequest(let write): self = write.change.isConditional ? .cas : .put
        case .namedWrite: self = .cas
        case .scanRequest: self = .scan
        case .produce: self = .publish
        case .transact: self = .txn
        case .prepare, .accept, .replicaRead, .replicaScan, .liveScan, .voteRequest: self = .replica
        default: return nil
        }
    }

    /// Its place in arrays.
    var index: Int {
        switch self {
        case .get: 0
        case .put: 1
        case .cas: 2
        case .scan: 3
        case .publish: 4
        case .replica: 5
        case .txn: 6
        }
    }
}

/// What a request is about: enough to say it later, without the request itself.
enum RequestSubject {
    case key(Key)
    case partition(PartitionID)
    case prefix([UInt8])
    case nothing

    init(_ message: Message) {
        switch message {
        case .readRequest(let request), .replicaRead(let request): self = .key(request.key)
        case .writeRequest(let request): self = .key(request.key)
        case .namedWrite(let request): self = .key(request.key)
        case .prepare(let request): self = .key(request.key)
        case .accept(let request): self = .key(request.key)
        case .scanRequest(let request), .replicaScan(let request): self = .prefix(request.prefix)
        case .liveScan(let request): self = .prefix(request.prefix)
        case .produce(let request): self = .partition(request.partition)
        case .transact(let request): self = (request.writes.first?.key ?? request.reads.first).map(Self.key) ?? .nothing
        case .voteRequest(let request): self = request.plan.keys.first.map { .key($0.key) } ?? .nothing
        default: self = .nothing
        }
    }
}
