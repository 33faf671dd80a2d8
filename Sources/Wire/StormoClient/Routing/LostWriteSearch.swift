import NIOCore
import Wire
import WireTransport

/// Determines the outcome of a key's write whose node has not responded, and repeats the write if it is missing
/// (docs/internals/clients.md). Confined to the engine's event loop.
final class LostWriteSearch: @unchecked Sendable {
    private enum Subject {
        case overwrite(LostWrite)
        case change(LostChange)

        /// Nil if the key's cell cannot tell the operation's outcome.
        init?(_ operation: Operation, _ engine: RouterEngine) {
            guard engine.configuration.findsLostWrites else { return nil }
            let (message, sentAt, node) = (operation.message, operation.sentAt, operation.coordinator)
            let driftMaxMs = engine.timing.clockDriftMaxMs
            if let write = LostWrite(message, sentAt: sentAt, driftMaxMs: driftMaxMs, scale: engine.clock.expiryScale) {
                self = .overwrite(write)
            } else if operation.isBounded,
                let change = LostChange(message, to: node, sentAt: sentAt)
            {
                self = .change(change)
            } else {
                return nil
            }
        }

        var key: Key {
            switch self {
            case .overwrite(let write): write.key
            case .change(let change): change.key
            }
        }

        /// The callers of such changes repeat them and recognize their own values, as with claims, locks and the states of queues.
        var isSettledByCaller: Bool { if case .change = self { key.isSystem } else { false } }
    }

    private let engine: RouterEngine
    private let subject: Subject
    private let operation: Operation
    private let error: ClientError
    /// Until then a read without a verdict is repeated: a later overwrite by another client may give one.
    private let until: NIODeadline
    /// From this millisecond of the cluster's time, nodes may have collected a tombstone that followed the write.
    private var forgottenMs = UInt64.max

    private init(
        _ subject: Subject, of operation: Operation, _ error: ClientError, until: NIODeadline, _ engine: RouterEngine
    ) {
        (self.subject, self.operation, self.error) = (subject, operation, error)
        (self.until, self.engine) = (until, engine)
        operation.search = ObjectIdentifier(self)
        engine.counters.count(.lostWrites)
    }

    /// Whether the present task's write needs a bound on its version, so that it can be looked for.
    static func covers(_ message: Message) -> Bool {
        guard case .writeRequest(let request) = message else { return message.type == .namedWrite }
        guard request.change.isConditional else { return request.consistency == .quorum }
        return request.key.isSystem || StormoClient.findsLostChanges
    }

    // MARK: Beginning

    /// Ends a write whose connection has closed: with its outcome if that can be determined, and otherwise with `error`.
    static func begin(
        for operation: Operation, closedFor reason: CloseReason, _ error: ClientError, _ engine: RouterEngine
    ) {
        // Without a bound, it is only known when a node stops that has closed the connection itself, as a killed one has.
        guard reason == .remote || operation.isBounded, let subject = Subject(operation, engine),
            !subject.isSettledByCaller
        else { return endUnknown(operation, error, engine) }
        let stopMs = Int64(engine.timing.operationTimeoutMs) + ClientLimits.lostWriteMarginMs
        let search = LostWriteSearch(subject, of: operation, error, until: .now() + .milliseconds(stopMs), engine)
        if operation.isBounded { search.readAfterBound() } else { search.after(ms: stopMs, search.read) }
    }

    /// Looks for a bounded write that is still in flight to a silent node. That node's response counts until the write is repeated.
    static func begin(forUnanswered operation: Operation, _ error: ClientError, _ engine: RouterEngine) {
        guard operation.isBounded, let subject = Subject(operation, engine) else { return }
        LostWriteSearch(subject, of: operation, error, until: operation.deadline, engine).readAfterBound()
    }

    /// Looks for a write that another process lost, and that can get no further version.
    static func settle(
        _ write: LostWrite, _ message: Message, forgottenMs: UInt64, permit: WritePermit?, _ engine: RouterEngine,
        completion: @escaping @Sendable (Result<WriteAnswer, ClientError>) -> Void
    ) {
        let timeoutMs = engine.configuration.operationTimeoutMs
        let operation = Operation(
            message: message, route: .key(write.key), safety: .once, timeoutMs: timeoutMs, attemptMs: timeoutMs,
            permit: permit, completion: .write(completion))
        let error = ClientError.outcomeUnknown(
            "\(write.key) has changed since the first attempt, its replicas do not respond, or node.grace has passed")
        let search = LostWriteSearch(.overwrite(write), of: operation, error, until: operation.deadline, engine)
        search.forgottenMs = forgottenMs
        search.read()
    }

    // MARK: Reading

    private var isWanted: Bool { !operation.isDone && operation.search == ObjectIdentifier(self) }

    private func after(ms: Int64, _ step: @escaping () -> Void) {
        engine.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(ms), step)
    }

    /// A coordinator's ballots are later than the stamp of its request, so this read's ballot is above every version of the write.
    private func readAfterBound() {
        var boundMs = operation.sentAt.milliseconds + FrameHeader.versionBoundMs
        if case .change(let change) = subject { boundMs = change.settledMs }
        let nowMs = engine.clock.now().milliseconds
        guard nowMs <= boundMs else { return read() }
        guard .now() < until else { return giveUp() }
        after(ms: Int64(min(boundMs + 1 - nowMs, FrameHeader.versionBoundMs + 1)), readAfterBound)
    }

    private func read() {
        guard isWanted else { return }
        let timeoutMs = engine.configuration.operationTimeoutMs
        let read = Operation(
            message: .readRequest(ReadRequest(key: subject.key, consistency: .serial)), route: .key(subject.key),
            safety: .repeatable, timeoutMs: timeoutMs, attemptMs: ClientLimits.attemptMs(timeoutMs),
            completion: .read { self.conclude(from: $0) })
        if case .change = subject { read.isBounded = true }
        engine.submit(read)
    }

    private func conclude(from result: Result<Cell?, ClientError>) {
        guard isWanted, case .success(let cell) = result else { return giveUp() }
        switch subject {
        case .overwrite(let write):
            let mayBeForgotten = engine.clock.now().milliseconds >= forgottenMs
            let verdict = write.verdict(cell, mayBeForgotten: mayBeForgotten)
            guard verdict != .unknown else {
                return .now() < until && !mayBeForgotten ? after(ms: ClientLimits.lostWriteRereadMs, read) : giveUp()
            }
            if let next = operation.successor() { follow(verdict, write, found: cell, repeats: 0, for: next) }
        case .change(let change):
            switch change.verdict(cell, announced: operation.announced) {
            case .done(let answer): operation.complete(.success(.writeAnswer(answer)))
            case .missing: after(ms: subject.isSettledByCaller ? 0 : ClientLimits.lostChangePauseMs, repeatChange)
            case .unknown where subject.isSettledByCaller: Self.endUnknown(operation, error, engine)
            case .unknown: giveUp()
            }
        }
    }

    // MARK: Ending

    /// The repetition has no bound, so it is not repeated in turn.
    private func repeatChange() {
        guard isWanted, let next = operation.successor() else { return }
        next.mayBeBounded = false
        engine.submit(next)
    }

    private func follow(
        _ verdict: LostWrite.Verdict, _ write: LostWrite, found: Cell?, repeats: Int, for caller: Operation
    ) {
        if case .done(let answer) = verdict { return caller.complete(.success(.writeAnswer(answer))) }
        guard case .missing(let change) = verdict, repeats < ClientLimits.lostWriteRepeatsMax else {
            return Self.endUnknown(caller, error, engine)
        }
        let request = WriteRequest(key: write.key, consistency: .serial, change: change)
        engine.send(
            .writeRequest(request), to: .key(write.key), safety: .once, trace: nil, within: caller.window,
            permit: caller.permit
        ) { [self] result in
            guard case .success(.writeAnswer(let answer)) = result else {
                return Self.endUnknown(caller, error, engine)
            }
            follow(write.verdict(answer, after: found), write, found: answer.current, repeats: repeats + 1, for: caller)
        }
    }

    /// A write that is still in flight waits for its node until its deadline.
    private func giveUp() { if isWanted, operation.inFlight == 0 { Self.endUnknown(operation, error, engine) } }

    private static func endUnknown(_ operation: Operation, _ error: ClientError, _ engine: RouterEngine) {
        engine.counters.count(.outcomesUnknown)
        operation.complete(.failure(error))
    }
}

extension StormoClient {
    /// Whether `findsLostWrites` also covers this task's conditional writes of users' keys. Each then costs one more frame.
    @TaskLocal package static var findsLostChanges = false
}
