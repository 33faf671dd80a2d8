import Wire

/// A bounded write gets no version later than its bound. A client that loses its coordinator can therefore settle the write with one
/// serial read after the bound, instead of waiting until the coordinator must have stopped.
extension RegisterCoordinator {
    /// Whether a version at this time would break the operation's bound.
    @inline(__always)
    func exceedsBound(_ time: HybridTime, of operation: Operation) -> Bool {
        operation.versionBound.map { time > $0 } == true && !Mutation.versionBoundIgnored.isOn
    }

    /// Refuses a write that has passed its bound and proposed nothing.
    mutating func refusePastBound(_ operation: Operation, _ context: inout NodeContext) {
        finish(operation, Self.boundPassed, &context)
    }

    /// Refuses a write that has passed its bound under a promised ballot.
    ///
    /// A minority may still hold one of its earlier proposals, and the client will write the value again. Committing the present state under
    /// the promised ballot first keeps that proposal from ever being chosen. An empty register is committed as a tombstone.
    mutating func refusePastBound(_ operation: Operation, over newest: Cell?, _ context: inout NodeContext) {
        guard !operation.versions.isEmpty, !Mutation.boundRefusedWithoutCommit.isOn else {
            return refusePastBound(operation, &context)
        }
        var present = newest ?? operation.emptyCell
        if newest == nil, RetryMutation.refusalGetsName.isOn { present.version = operation.ownVersion }
        propose(operation, present, ballot: operation.ballot, .then(Self.boundPassed), &context)
    }

    /// Begins a client's read, which may be the one that settles a bounded write.
    @inline(__always)
    mutating func start(_ read: ReadRequest, _ header: FrameHeader, for client: Requester, _ context: inout NodeContext)
    {
        let bound = read.consistency == .serial ? header.versionBound : nil
        start(.read(read.consistency), key: read.key, for: client, versionBound: bound, &context)
    }

    /// Begins a client's write whose version names its call.
    mutating func start(_ write: NamedWrite, _ header: FrameHeader, for client: Requester, _ context: inout NodeContext)
    {
        guard write.isValid else {
            let detail = "a named write is a put or a deletion with a condition, and its name is even and not 0"
            return give(.failed(.invalid, detail), to: client, &context)
        }
        start(
            .write(write.change, .serial), key: write.key, for: client, versionBound: header.versionBound,
            name: write.name, &context)
    }

    /// Lets a client that loses this node tell its own change from an equal one of another client.
    @inline(__always)
    func announce(_ version: Ballot, of operation: Operation, _ context: inout NodeContext) {
        guard operation.versionBound != nil, operation.name == 0, case .write(let change, _) = operation.goal,
            LostChange.isAnnounced(change, of: operation.key),
            case .client(let channel, let request) = operation.requester
        else { return }
        context.outputs.append(.announce(channel, request, version))
    }

    private static var boundPassed: OperationResult {
        .failed(.boundPassed, "the write was delayed beyond the bound of its version: send it again without one")
    }
}

extension Operation {
    /// The version of its own change under its present ballot.
    var ownVersion: Ballot { name == 0 ? ballot : NamedWrite.version(named: name, under: ballot) }

    /// Whether it must not use a ballot that was promised before its request was stamped.
    var needsFreshBallot: Bool {
        guard name == 0 else { return !RetryMutation.namedWriteTakesPromisedPath.isOn }
        guard versionBound != nil, case .write(let change, _) = goal else { return false }
        return LostChange.needsFreshBallot(change, of: key) && !RetryMutation.creationTakesPromisedPath.isOn
    }

    /// The cell that a serial read commits. A bounded one also commits an empty register, or a value that only a silent node has
    /// accepted could still be chosen.
    func cellToCommit(given newest: Cell?) -> Cell? {
        guard versionBound != nil, !RetryMutation.emptyKeyUnfenced.isOn else { return newest }
        return newest == nil || newest == .neverWritten ? emptyCell : newest
    }

    fileprivate var emptyCell: Cell { Cell(version: ballot, base: .zero, content: .tombstone, expiryMs: nil) }
}
