import NodeCore
import Wire

/// Clients increment counters through a node that freezes, and repeat their writes elsewhere before it wakes. Each increment must
/// count once, also when two clients send the same compare-and-set.
final class FrozenChanges {
    private final class Counter {
        let key: Key
        /// The node that freezes.
        let node: Int
        /// The values that clients were told they had written.
        var confirmed: [Int] = []
        /// Increments whose outcome is not known.
        var open = 0

        init(_ name: String, node: Int) { (key, self.node) = (Key(name), node) }
    }

    private unowned let run: RetryRun
    private(set) var failures: [Failure] = []

    init(run: RetryRun) { self.run = run }

    /// Each round has keys that were never written, that hold 0, and that were deleted. The last two have a promised path.
    func begin(round: UInt64) {
        let node = run.anyNode()
        let counters = (0..<6).map { Counter("counter/\(round)/\($0)", node: node) }
        let total = Counter("total/\(round)", node: node)
        var versions: [Key: Ballot] = [:]
        for counter in counters[2..<4] {
            run.send(.put(0, to: counter.key, .serial), to: node) {
                if case .writeAnswer(let answer)? = $0 { versions[counter.key] = answer.version }
            }
        }
        for counter in counters[4...] { run.send(write(.delete(condition: .none), to: counter), to: node) { _ in } }
        run.after(ms: 100) { [self] in
            for counter in counters {
                for _ in 0...run.pick(0...1) { increment(counter, from: 0, at: versions[counter.key], through: node) }
            }
            for client in 0..<2 { transact(on: total, client: client) }
            run.freeze(node)
        }
        run.after(ms: 8_000) { [self] in (counters + [total]).forEach(check) }
    }

    private func write(_ change: RegisterChange, to counter: Counter) -> Message {
        .writeRequest(WriteRequest(key: counter.key, consistency: .serial, change: change))
    }

    private func read(_ counter: Counter) -> Message {
        .readRequest(ReadRequest(key: counter.key, consistency: .serial))
    }

    private func otherNode(than node: Int) -> Int { (node + Int(run.pick(1...2))) % 3 }

    private static func number(in cell: Cell?) -> Int? {
        cell?.value(atMs: 0).flatMap(Int64.init(counter:)).map { Int($0) }
    }

    // MARK: Compare-and-sets

    private func increment(_ counter: Counter, from value: Int, at version: Ballot?, through node: Int) {
        let condition = version.map(Condition.version) ?? .absent
        let message = write(.put(value: Array("\(value + 1)".utf8), ttlMs: nil, condition: condition), to: counter)
        var isOver = false
        let conclude = { [self] (verdict: LostChange.Verdict) in
            guard verdict != .unknown, !exchange(&isOver, with: true) else { return }
            counter.open -= 1
            switch verdict {
            case .done(let answer) where answer.applied: counter.confirmed.append(value + 1)
            case .done(let answer):
                guard let found = Self.number(in: answer.current) else { return }
                increment(counter, from: found, at: answer.current?.version, through: otherNode(than: counter.node))
            // A repetition may fail, and the write must then stay undone.
            default:
                if run.pick(0...1) == 0 {
                    increment(counter, from: value, at: version, through: otherNode(than: counter.node))
                }
            }
        }
        counter.open += 1
        let (nowMs, losesFrames) = (run.cluster.wallMs, run.pick(0...2) == 0)
        run.send(message, to: node, flags: .bounded) { response in
            if case .writeAnswer(let answer)? = response, !losesFrames { conclude(.done(answer)) }
            if case .error(let error)? = response, error.code == .boundPassed { conclude(.missing) }
        }
        let (request, id) = (run.lastRequest, run.cluster.virtualNodes[node].identity.id)
        guard let change = LostChange(message, to: id, sentAt: HybridTime(milliseconds: nowMs)) else {
            preconditionFailure("a compare-and-set is conditional")
        }
        run.after(ms: change.settledMs + 1 - nowMs) { [self] in
            guard !isOver else { return }
            run.send(read(counter), to: otherNode(than: counter.node), flags: .bounded) { [self] response in
                guard case .readAnswer(let answer)? = response else { return }
                conclude(
                    change.verdict(answer.cell, announced: losesFrames ? [] : run.cluster.announced[request] ?? []))
            }
        }
    }

    // MARK: Transactions

    /// The frozen node coordinates the first attempt, or is only one of its replicas.
    private func transact(on counter: Counter, client: Int) {
        var request = Transact(writes: [.init(key: counter.key, kind: .increment, amount: 1)])
        request.idempotency = .init(
            key: Key(Transact.outcomePrefix + counter.key.bytes + Array("/\(client)".utf8)), digest: 1)
        var isOver = false
        counter.open += 1
        for attempt: UInt64 in 0..<5 {
            let node = attempt == 0 && client == 0 ? counter.node : otherNode(than: counter.node)
            let send = { [self, request] in
                guard !isOver else { return }
                run.send(.transact(request), to: node) { response in
                    guard let sum = response?.transacted?.writes.first?.number, !exchange(&isOver, with: true) else {
                        return
                    }
                    counter.open -= 1
                    counter.confirmed.append(Int(sum))
                }
            }
            if attempt == 0 { send() } else { run.after(ms: attempt * attempt * 250, send) }
        }
    }

    /// Reads through the node that was frozen, whose own copy may have a write that the others never saw.
    private func check(_ counter: Counter) {
        let least = counter.confirmed.count
        run.send(read(counter), to: counter.node) { [self] response in
            guard case .readAnswer(let answer)? = response else { return check(counter) }
            let (value, confirmed) = (Self.number(in: answer.cell) ?? 0, counter.confirmed)
            if Set(confirmed).count == confirmed.count, (least...confirmed.count + counter.open).contains(value) {
                return
            }
            let detail = "\(counter.key) is \(value) after increments to \(confirmed) and \(counter.open) unknown ones"
            failures.append(Failure(check: "once", detail: detail))
        }
    }
}
