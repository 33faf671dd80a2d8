import Claims
import NodeCore
import Wire

/// A program that makes calls with idempotency keys on one key, and overwrites or deletes the key after each. With each call as one
/// operation, the key's history must be linearizable.
final class KeyedCalls {
    /// How a route writes.
    enum Handler: CaseIterable {
        /// A put that looks for earlier attempts.
        case put
        /// The same on condition that the key is absent.
        case create
        /// The same on condition that the key has the version that the program wrote last.
        case replace
        /// A put that runs again unchecked, as a setting without a rival may.
        case repeated
        /// A put that cannot be resumed.
        case unrepeatable
    }

    enum Response {
        case succeeded
        /// The condition does not hold of this value.
        case refused(found: Int?)
        case unavailable
        case unknown
    }

    /// One call, for all its attempts.
    struct Request {
        let handler: Handler
        let key: Key
        let register: Key
        let value: Int
        let condition: Condition
        /// The node that coordinates the key's writes while it runs, and so has a ballot that was promised in advance.
        let node: Int
    }

    private static let calls = 4
    private static let attemptsMax = 4

    private unowned let run: RetryRun
    private let key: Key
    private let handler: Handler
    private let node: Int
    /// False for a program that sends no `Idempotency-Scope`, as with curl.
    private let sendsScope: Bool
    private var history: [RegisterOperation] = []
    private var lastValue = 0
    private var written: (value: Int, version: Ballot)?
    private var callsLeft = KeyedCalls.calls
    private var readsUntilMs = UInt64.max
    private(set) var successes = 0

    init(run: RetryRun, number: Int) {
        (self.run, key) = (run, Key("keyed/\(number)"))
        (node, sendsScope) = (number % 3, run.pick(0...2) > 0)
        handler = Handler.allCases[number % Handler.allCases.count]
    }

    var failure: Failure? {
        Linearizability.holds(history) ? nil : Failure(check: "once", detail: "no order explains the history of \(key)")
    }

    func begin() {
        watch()
        write { [self] in call() }
    }

    // MARK: Calls

    private func call() {
        guard callsLeft > 0 else { return stop() }
        callsLeft -= 1
        lastValue += 1
        let expected = handler == .replace ? written : nil
        let isConditional = handler == .create || handler == .replace
        let request = Request(
            handler: handler, key: key, register: .system("idempotent/0/\(key)/\(lastValue)"), value: lastValue,
            condition: !isConditional ? .none : expected.map { .version($0.version) } ?? .absent, node: node)
        let effect: RegisterOperation.Kind =
            isConditional ? .compareAndSet(expected: expected?.value, new: lastValue) : .write(lastValue)
        let invokedMs = run.cluster.nowMs
        if handler != .repeated, run.pick(0...1) == 0 { run.after(ms: run.pick(0...7_000)) { [self] in rival() } }
        repeatUntilSettled(request) { [self] response in
            let nowMs = run.cluster.nowMs
            switch response {
            case .succeeded:
                successes += 1
                history.append(.init(kind: effect, invokedMs: invokedMs, returnedMs: nowMs))
            case .refused(let found):
                let refusal = RegisterOperation.Kind.refused(expected: expected?.value, found: found)
                history.append(.init(kind: refusal, invokedMs: invokedMs, returnedMs: nowMs))
            case .unknown:
                history.append(.init(kind: effect, invokedMs: invokedMs, returnedMs: .max))
                // The program's next write would be a rival of the attempts that still run.
                if handler == .repeated { return stop() }
            case .unavailable: break
            }
            read { [self] in write { [self] in run.after(ms: run.pick(0...6_000), call) } }
        }
    }

    private func stop() { readsUntilMs = run.cluster.nowMs + 20_000 }

    /// Acts like the packages, but also takes the response of an earlier attempt, unless that was sent as the sole one.
    private func repeatUntilSettled(_ request: Request, _ done: @escaping (Response) -> Void) {
        var (begun, silent, isInDoubt, isOver) = (0, 0, false, false)
        func end(_ response: Response) { if !exchange(&isOver, with: true) { done(response) } }
        func attempt() {
            guard !isOver else { return }
            guard begun < Self.attemptsMax else { return end(.unknown) }
            let isSoleAttempt = sendsScope && silent == 0 && !isInDoubt
            let gateway = ClaimingGateway(run: run, request, isSoleAttempt: isSoleAttempt)
            (begun, silent) = (begun + 1, silent + 1)
            let number = begun
            run.after(ms: run.pick(0...3) == 0 ? run.pick(0...16_000) : 0) { [run] in
                gateway.serve { response in
                    guard !isSoleAttempt || begun == number else { return }
                    silent -= 1
                    switch response {
                    case .succeeded, .refused: return end(response)
                    case .unknown: isInDoubt = true
                    // The program's time is up.
                    case .unavailable: if silent == 0, !isInDoubt, run.pick(0...1) == 0 { return end(response) }
                    }
                    if begun == number { attempt() }
                }
            }
            let patienceMs = run.pick(0...1) == 0 ? run.pick(100...1_000) : run.pick(5_000...10_000)
            run.after(ms: patienceMs) { if begun == number { attempt() } }
        }
        attempt()
    }

    // MARK: Other operations

    /// Reads first, so that the history shows an attempt's value before it is replaced.
    private func rival() { read { [self] in write {} } }

    private func write(then next: @escaping () -> Void) {
        lastValue += 1
        let value = handler == .create && run.pick(0...1) == 0 ? nil : lastValue
        let deletion = Message.writeRequest(
            WriteRequest(key: key, consistency: .quorum, change: .delete(condition: .none)))
        let index = history.count
        history.append(.init(kind: .write(value), invokedMs: run.cluster.nowMs, returnedMs: .max))
        run.send(value.map { .put($0, to: key, handler == .replace ? .serial : .quorum) } ?? deletion, to: node) {
            [self] response in
            written = nil
            if case .writeAnswer(let answer)? = response {
                history[index] = .init(
                    kind: .write(value), invokedMs: history[index].invokedMs, returnedMs: run.cluster.nowMs)
                if let value, let version = answer.version { written = (value, version) }
            } else if handler == .repeated {
                return stop()
            }
            next()
        }
    }

    private func read(then next: @escaping () -> Void) {
        let invokedMs = run.cluster.nowMs
        run.send(.readRequest(ReadRequest(key: key, consistency: .quorum))) { [self] response in
            if case .readAnswer(let answer)? = response {
                history.append(
                    .init(kind: .read(Self.value(of: answer.cell)), invokedMs: invokedMs, returnedMs: run.cluster.nowMs)
                )
            }
            next()
        }
    }

    private func watch() {
        if run.cluster.nowMs < readsUntilMs { run.after(ms: run.pick(500...2_500)) { [self] in read(then: watch) } }
    }

    /// The text after a space tells attempts apart, because the nodes' invariants take equal values for one write.
    static func value(of cell: Cell?) -> Int? {
        cell?.value(atMs: 0).flatMap { Int(String(decoding: $0.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self)) }
    }
}
