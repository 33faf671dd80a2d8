import Claims
import NodeCore
import Wire

/// One attempt at a call, in a gateway that may die or freeze before each of its requests, also after it has stamped one.
final class ClaimingGateway {
    private typealias Response = KeyedCalls.Response

    private unowned let run: RetryRun
    private let request: KeyedCalls.Request
    private var acquisition: ClaimAcquisition
    private var respond: (Response) -> Void = { _ in }
    private let lengthMs: UInt64
    private var claim: HeldClaim?
    private var hasApplied = false
    private var settledMs: UInt64 = 0

    init(run: RetryRun, _ request: KeyedCalls.Request, isSoleAttempt: Bool) {
        (self.run, self.request) = (run, request)
        let limits = run.cluster.limits
        lengthMs = limits.clientWriteAgeMaxMs + 2 * limits.operationTimeoutMs
        acquisition = ClaimAcquisition(
            ClaimTerms(
                request: 1, random: (run.pick(0...1 << 62), run.pick(0...1 << 62)), isSoleAttempt: isSoleAttempt,
                isResumable: request.handler != .unrepeatable,
                lengthMs: request.value.isMultiple(of: 2) ? lengthMs : limits.operationTimeoutMs + 1_000,
                renewedLengthMs: lengthMs))
    }

    private var now: HybridTime { HybridTime(milliseconds: run.cluster.wallMs) }

    /// The client gets no response if the gateway dies, or the response is lost.
    func serve(_ respond: @escaping (KeyedCalls.Response) -> Void) {
        self.respond = { [unowned self] response in step { [run] in if run.pick(0...7) > 0 { respond(response) } } }
        acquire(.found(nil))
    }

    // MARK: Faults

    private func step(_ action: @escaping () -> Void) {
        switch run.pick(0...19) {
        case 0: break
        case 1, 2: run.after(ms: run.pick(0...14_000), action)
        case 3: run.after(ms: run.pick(0...2_500), action)
        default: action()
        }
    }

    private func send(_ message: Message, flags: FrameHeader.Flags = [], _ done: @escaping (Message?) -> Void) {
        let stampMs = run.cluster.wallMs
        let node = run.pick(0...3) > 0 ? request.node : nil
        step { [run] in run.send(message, to: node, stampMs: stampMs, flags: flags, done) }
    }

    private func change(_ key: Key, to value: [UInt8]?, if condition: Condition) -> Message {
        let change = value.map { RegisterChange.put(value: $0, ttlMs: nil, condition: condition) }
        return .writeRequest(
            WriteRequest(key: key, consistency: .quorum, change: change ?? .delete(condition: condition)))
    }

    private static func content(of cell: Cell?) -> (bytes: [UInt8], version: Ballot)? {
        cell.flatMap { cell in cell.value(atMs: 0).map { ($0, cell.version) } }
    }

    // MARK: The claim

    private func acquire(_ input: ClaimAcquisition.Input) {
        switch acquisition.handle(input, at: now) {
        case .store(let bytes, let condition):
            send(change(request.register, to: bytes, if: condition)) { [self] response in
                guard case .writeAnswer(let answer)? = response else { return respond(.unavailable) }
                acquire(answer.version.map { .stored($0) } ?? .found(Self.content(of: answer.current)))
            }
        case .read(let ms):
            // Longer pauses save most of the run's requests.
            run.after(ms: 4 * ms) { [self] in
                run.send(.readRequest(ReadRequest(key: request.register, consistency: .quorum))) { [self] response in
                    guard case .readAnswer(let answer)? = response else { return respond(.unavailable) }
                    acquire(.found(Self.content(of: answer.cell)))
                }
            }
        case .execute(let held):
            claim = held
            step(execute)
        case .replay(let stored):
            let found = Int64(counter: stored.body).map { Int($0) }
            respond(stored.status == 200 ? .succeeded : .refused(found: found))
        case .fail: respond(.unknown)
        }
    }

    /// `done` gets the new version, or nil if the change was not made.
    private func changeClaim(to bytes: [UInt8]?, _ done: @escaping (Ballot?) -> Void) {
        guard let condition = claim?.condition else { return }
        send(change(request.register, to: bytes, if: condition)) { [self] response in
            guard case .writeAnswer(let answer)? = response else { return done(nil) }
            if answer.applied { return done(answer.version ?? .zero) }
            guard claim?.recover(from: Self.content(of: answer.current)) == true else { return done(nil) }
            changeClaim(to: bytes, done)
        }
    }

    private func close(_ response: Response) {
        let outcome: HeldClaim.Outcome =
            switch response {
            case .succeeded: .succeeded(StoredResponse(status: 200, headers: [], body: []))
            case .refused(let found):
                .refused(
                    StoredResponse(status: 412, headers: [], body: found.map { Array("\($0)".utf8) } ?? []),
                    coversEarlierAttempts: false)
            case .unavailable: .unavailable
            case .unknown: .unknown
            }
        guard let (change, report) = claim?.close(after: outcome, hasApplied: hasApplied, settledMs: settledMs)
        else { return }
        let bytes: [UInt8]? = if case .store(let stored) = change { stored.bytes } else { nil }
        if report == .outcomeAtOnce {
            respond(response)
            return step { [self] in changeClaim(to: bytes) { _ in } }
        }
        changeClaim(to: bytes) { [self] version in
            respond(claim?.isUnknown(report, isStored: version != nil) == true ? .unknown : response)
        }
    }

    // MARK: The handler

    private func execute() {
        // The cluster may be unavailable before the handler's write, and in a step after it.
        guard run.pick(0...9) > 0 else { return close(.unavailable) }
        guard let resumption = claim?.resumption, request.handler != .repeated, request.handler != .unrepeatable else {
            return write()
        }
        send(.readRequest(ReadRequest(key: request.key, consistency: .serial))) { [self] response in
            guard case .readAnswer(let answer)? = response else { return close(.unavailable) }
            let holdsEffect = request.handler == .put && KeyedCalls.value(of: answer.cell) == request.value
            switch resumption.verdict(on: answer.cell?.version, holdsEffect: holdsEffect) {
            case .unchanged: step(write)
            case .done: close(.succeeded)
            case .unknown: close(.unknown)
            }
        }
    }

    private func write() {
        guard let held = claim else { return }
        let (limits, isBounded) = (run.cluster.limits, run.pick(0...1) == 0)
        let lifetimeMs = isBounded ? FrameHeader.versionBoundMs : limits.clientWriteAgeMaxMs + limits.operationTimeoutMs
        guard run.cluster.wallMs + lifetimeMs <= held.writesUntilMs else { return renew(held) }
        settledMs = max(settledMs, run.cluster.wallMs + lifetimeMs)
        let message = change(request.key, to: Array("\(request.value) \(run.lastRequest)".utf8), if: request.condition)
        // The connection may break while the request is still on its way.
        guard run.pick(0...9) > 0 else {
            let stampMs = run.cluster.wallMs
            run.after(ms: run.pick(0...3_000)) { [run] in
                run.send(message, stampMs: stampMs, flags: isBounded ? .bounded : []) { _ in }
            }
            return close(.unknown)
        }
        send(message, flags: isBounded ? .bounded : []) { [self] response in
            switch response {
            case .writeAnswer(let answer)? where answer.applied:
                hasApplied = true
                close(request.handler != .unrepeatable && run.pick(0...9) == 0 ? .unavailable : .succeeded)
            case .writeAnswer(let answer)?: close(.refused(found: KeyedCalls.value(of: answer.current)))
            case .error(let error)? where error.code != .outcomeUnknown: close(.unavailable)
            default: close(.unknown)
            }
        }
    }

    private func renew(_ held: HeldClaim) {
        let renewed = held.renewal(at: now, lengthMs: lengthMs)
        changeClaim(to: renewed.bytes) { [self] version in
            guard let version else { return close(.unavailable) }
            claim?.confirm(renewed, storedAt: version)
            write()
        }
    }
}
