import NIOCore
import Wire
import WireTransport

/// Which node an operation is for.
enum Route: Sendable {
    /// The first replica of a key that lives; any other node forwards.
    case key(Key)
    /// This node and no other, waited for until the deadline.
    case node(NodeID)
    /// This node, now: when it cannot be reached, is silent or refuses, the caller decides how to go on. Requests about
    /// partitions go through another node while there is no connection to this one.
    case primary(NodeID)
    /// Any node that lives.
    case anyNode
}

/// Whether an operation may be asked twice.
enum Safety: Sendable {
    /// Reads: another node may be asked at any time.
    case repeatable
    /// Writes: asked again only when the first was certainly not taken.
    case once
}

/// A request of a caller on its way. Confined to the event loop once it was submitted.
final class Operation: @unchecked Sendable {
    /// Who waits for the result.
    enum Completion {
        indirect case caller(CheckedContinuation<Result<Message, ClientError>, Never>)
        case engine((Result<Message, ClientError>) -> Void)
        // The most frequent requests have cases of their own, which saves a closure that unwraps the answer.
        case read(@Sendable (Result<Cell?, ClientError>) -> Void)
        case write(@Sendable (Result<WriteAnswer, ClientError>) -> Void)

        func deliver(_ result: Result<Message, ClientError>) {
            switch self {
            case .caller(let continuation): continuation.resume(returning: result)
            case .engine(let closure): closure(result)
            case .read(let closure):
                if case .success(.readAnswer(let answer)) = result { return closure(.success(answer.cell)) }
                closure(result.flatMap { _ in .failure(Router.unexpectedAnswer) })
            case .write(let closure):
                if case .success(.writeAnswer(let answer)) = result { return closure(.success(answer)) }
                closure(result.flatMap { _ in .failure(Router.unexpectedAnswer) })
            }
        }
    }

    let message: Message
    let route: Route
    let safety: Safety
    /// The size of a put's value if it is large, and otherwise 0.
    let largeBytes: Int
    /// When it ends without an answer.
    private(set) var deadline: NIODeadline
    /// When a `BulkWrite` began; nil for other operations.
    private var bulkStart: NIODeadline?
    private let timeoutMs: Int64
    /// How long one node may be silent before another is asked too, in milliseconds.
    let attemptMs: Int64
    /// The trace that it belongs to; nil for most.
    var traced: TracedOperation?
    /// When the present attempt has been silent for too long.
    var attemptDeadline = NIODeadline.distantFuture
    /// Attempts that have not been answered.
    var inFlight = 0
    /// The client's time right before a write was sent last, where lost ones are looked for.
    var sentAt = HybridTime.zero
    /// The node to which a conditional write was sent last, where lost ones are looked for.
    private(set) var coordinator = NodeID.none
    /// The versions that this node has announced for it.
    var announced: [Ballot] = []
    /// The search for the last attempt's outcome. A refusal from the node ends it.
    var search: ObjectIdentifier?
    /// Whether it is a write that is looked for if it is lost, and that no node has delayed beyond a bound yet.
    var mayBeBounded: Bool
    /// Whether the last attempt bounded the write's version.
    var isBounded = false
    /// Whether it is a transaction whose response need not wait for its records.
    var declinesWait = false
    /// The stamps with which it may be sent; nil for any.
    let window: WriteWindow?
    /// Nil for a read, and for a change that is not confined.
    let permit: WritePermit?
    /// When it is tried again while it waits for a node.
    var retryAt = NIODeadline.uptimeNanoseconds(0)
    /// Rounds over all nodes that failed.
    var backoff: Backoff
    /// The node to which the present attempt is forwarded; nil when it went there directly.
    var forwardedTo: PeerIdentity?
    /// What went wrong last.
    var lastError: ClientError?

    private var completion: Completion?
    // Nearly all operations ask one node: no array for these.
    private var firstTried: NodeID?
    private var othersTried: [NodeID] = []

    init(
        message: Message, route: Route, safety: Safety, timeoutMs: UInt64, attemptMs: UInt64,
        traced: TracedOperation? = nil, window: WriteWindow? = nil, permit: WritePermit? = nil, completion: Completion
    ) {
        self.permit = permit
        self.traced = traced
        self.window = window
        self.message = message
        self.route = route
        self.safety = safety
        let start = NIODeadline.now()
        let write = message.keyWrite
        if let request = write, case .put(let value, _, _) = request.change,
            value.count > ClientLimits.smallValueBytesMax
        {
            largeBytes = value.count
            if value.count >= BulkWrite.bytesMin, !request.key.isSystem, window == nil { bulkStart = start }
        } else {
            largeBytes = 0
        }
        mayBeBounded = safety == .once && LostWriteSearch.covers(message)
        isBounded = window != nil && write != nil
        deadline = start + .milliseconds(Int64(timeoutMs))
        self.timeoutMs = Int64(timeoutMs)
        self.attemptMs = Int64(attemptMs)
        self.completion = completion
        backoff = Backoff(pauseMs: ClientLimits.roundPauseMs)
    }

    private(set) var isDone = false

    /// Whether it must not go to a second node once a first may have taken it.
    var isOnce: Bool { safety == .once }

    /// Whether any replica can coordinate it without colliding with another: it takes no ballot, or only its own retries use its key.
    var hasNoRival: Bool {
        switch message {
        case .readRequest(let read): read.consistency == .quorum
        case .writeRequest(let write): SystemKeys(write.key) == .response
        default: false
        }
    }

    /// Whether its caller sends it again after a loss. A producer's number or a stored outcome fences the first attempt.
    var isRepeatedByCaller: Bool {
        switch message {
        case .produce, .fetch, .offsetRequest: true
        case .transact(let request): request.idempotency != nil || !request.parts.isEmpty || !request.hasEffects
        default: false
        }
    }

    /// The refusal that ends a write for which overloaded nodes have left less than half of its time; nil if it may be sent. The next node
    /// could delay it beyond the deadline, which would turn a certain refusal into an unknown outcome.
    ///
    /// A bulk write gets a new deadline instead, until it has waited too long. No node has started it, so it cannot be applied twice.
    func finalOverload(at now: NIODeadline) -> ClientError? {
        guard isOnce, case .overloaded? = lastError else { return nil }
        if let bulkStart, now - bulkStart < .milliseconds(Int64(BulkWrite.waitMs(timeoutMs: UInt64(timeoutMs)))) {
            deadline = now + .milliseconds(timeoutMs)
        }
        return hasHalfOfItsTime(at: now) ? nil : lastError
    }

    func hasHalfOfItsTime(at now: NIODeadline) -> Bool { deadline - now >= .milliseconds(timeoutMs / 2) }

    /// Why it must not be sent on a link with this stamp.
    func refusal(on link: NodeLink, stamped time: HybridTime) -> ClientError? {
        // A bulk write waits only for nodes that respond. A hung one would turn its refusal into an unknown outcome.
        if let bulkStart, link.isSilent, case .overloaded? = lastError,
            .now() > bulkStart + .milliseconds(timeoutMs / 2)
        {
            return lastError
        }
        guard let window else { return nil }
        var isPossible = window.contains(time)
        if case .refused(.boundPassed, _)? = lastError { isPossible = false }
        guard !isPossible else { return nil }
        return .refused(.boundPassed, "the write missed the window of its write id: send it with an Idempotency-Key")
    }

    /// Whether it needs a permit that outlasts it, and the node has yet to report how long that is.
    func awaitsTiming(of link: NodeLink) -> Bool { permit != nil && link.timingProbe.isWaiting }

    /// How long after its stamp it can take effect if it is sent on this link. A producer's number and a topic's id fence a batch.
    func lifetimeMs(on link: NodeLink, _ engine: RouterEngine) -> UInt64 {
        let hasBound =
            window == nil ? engine.configuration.findsLostWrites && mayBeBounded && link.takesBoundedWrites : isBounded
        return hasBound || message.type == .produce ? FrameHeader.versionBoundMs : engine.timing.writeLifetimeMs
    }

    /// Whether its frame has the flag `bounded`.
    var hasBoundFlag: Bool { isBounded || declinesWait }

    /// Gives it its whole time again, after a wait that was not for a node.
    func restartTimeout() { deadline = .now() + .milliseconds(timeoutMs) }

    /// Gives the result to who waits, the first time.
    func complete(_ result: Result<Message, ClientError>) {
        guard let completion = completion.take() else { return }
        isDone = true
        traced?.end(message, result)
        if let permit, case .success(let response) = result, response.confirmsChange { permit.recordApplied() }
        completion.deliver(result)
    }

    /// Records what finding a lost write needs: when it is sent, and whether with a bound.
    func recordSent(to link: NodeLink, at time: HybridTime) {
        (sentAt, isBounded) = (time, window == nil ? mayBeBounded && link.takesBoundedWrites : isBounded)
        coordinator = link.nodeID ?? .none
        if !announced.isEmpty { announced = [] }
    }

    /// Ends the operation without a result, and returns a copy that has its caller and a new deadline. A late response to this one
    /// is then ignored.
    func successor() -> Operation? {
        guard let completion = completion.take() else { return nil }
        isDone = true
        return Operation(
            message: message, route: route, safety: safety, timeoutMs: UInt64(timeoutMs), attemptMs: UInt64(attemptMs),
            traced: traced, window: window, permit: permit, completion: completion)
    }

    func hasTried(_ node: NodeID) -> Bool { firstTried == node || othersTried.contains(node) }

    func noteTried(_ node: NodeID) {
        if firstTried == nil { firstTried = node } else { othersTried.append(node) }
    }

    /// A new round: every node may be asked again.
    func forgetTried() {
        firstTried = nil
        othersTried = []
    }
}
