import NodeCore
import QueueCore
import Wire

/// Conditional writes whose versions name their calls, through gateways that die and pause, beside plain rivals and reads.
///
/// Each key's history must be linearizable with a call and all its attempts as one operation. A delayed record must fire once.
final class NamedCalls {
    /// The simulator's node ids are below this.
    static let firstName: UInt64 = 100

    private final class Register {
        let key: Key
        var history: [RegisterOperation] = []
        /// The latest value that a client has seen, with its version.
        var seen: (value: Int, version: Ballot)?

        init(_ name: String) { key = Key(name) }
    }

    /// One call and what became of it.
    private struct Call {
        let write: NamedWrite
        let window: WriteWindow
        /// Gets the answer, or nil if the call has certainly not acted. It is not called while the outcome is unknown.
        let conclude: (WriteAnswer?) -> Void
    }

    private unowned let run: RetryRun
    private var registers = (0..<8).map { Register("named/\($0)") }
    private var count = 0
    private var settledByRetry = 0
    private var faults: [Failure] = []
    /// By the value of each delayed record, whether its client was told that it is stored; nil if it does not know.
    private var delayed: [(value: [UInt8], isStored: Bool?)] = []

    init(run: RetryRun) { self.run = run }

    func failures(given fired: [Record]) -> [Failure] {
        var failures = faults
        for register in registers where !Linearizability.holds(register.history) {
            failures.append(
                Failure(check: "linearizability", detail: "no order explains the history of \(register.key)"))
        }
        for (value, isStored) in delayed {
            let times = fired.count { $0.value == value }
            guard times > 1 || isStored.map({ $0 != (times == 1) }) == true else { continue }
            failures.append(Failure(check: "once", detail: "the delayed record \(value) has fired \(times) times"))
        }
        return failures
            + (settledByRetry > 0 ? [] : [Failure(check: "progress", detail: "no retry has settled its call")])
    }

    private var nowMs: UInt64 { run.cluster.nowMs }

    private func nextNumber() -> Int {
        count += 1
        return count
    }

    // MARK: Workloads

    /// One to three operations on a key at the same moment, and a read soon after.
    func step() {
        let register = registers[Int(run.pick(0...7))]
        for _ in 0..<run.pick(1...3) {
            switch run.pick(0...9) {
            case 0: overwrite(register, with: nextNumber())
            case 1, 2: overwrite(register, with: nil)
            case 3: read(register)
            default: change(register, expecting: run.pick(0...2) == 0 ? nil : register.seen)
            }
        }
        run.after(ms: run.pick(0...400)) { [self] in read(register) }
    }

    /// A call acts, its key is deleted and collected, and only then does it retry.
    func writeAndForget() {
        let register = Register("named/forgotten")
        registers.append(register)
        let call = begin(
            register, expecting: nil, within: WriteWindow(after: HybridTime(milliseconds: run.cluster.wallMs - 100)))
        run.send(.namedWrite(call.write), flags: .bounded) { [self] _ in
            read(register)
            run.after(ms: 300) { [self] in overwrite(register, with: nil) }
        }
        run.after(ms: 3 * run.cluster.limits.graceMs) { [self] in retry(call) }
        run.after(ms: 3 * run.cluster.limits.graceMs + 1_000) { [self] in read(register) }
    }

    /// The coordinator's accepts wait or get lost until its bound has passed, and its client hears nothing.
    func writeThroughFrozenNode() {
        let (register, node) = (Register("named/frozen/\(nextNumber())"), run.anyNode())
        registers.append(register)
        let call = begin(
            register, expecting: nil, within: WriteWindow(after: HybridTime(milliseconds: run.cluster.wallMs - 100)))
        run.send(.namedWrite(call.write), to: node, flags: .bounded) { _ in }
        if run.pick(0...1) == 0 {
            run.freeze(node)
        } else {
            outbid(call.write.key, at: node)
        }
        retry(call)
        run.after(ms: 4_000) { [self] in read(register) }
    }

    /// Lets a read take the key between a coordinator's promises and its accepts.
    private func outbid(_ key: Key, at node: Int) {
        run.cluster.stall = { from, _, _, message in from == node && message.type == .accept ? 250 : 0 }
        run.cluster.run(forMs: run.pick(0...6))
        run.send(.readRequest(ReadRequest(key: key, consistency: .serial)), to: (node + 1) % 3) { _ in }
        run.after(ms: 100) { [run] in run.cluster.stall = { _, _, _, _ in 0 } }
    }

    func storeDelayedRecord() {
        let (index, window, name) = (delayed.count, run.newWindow(), Self.firstName + 2 * UInt64(nextNumber()))
        let record = Record(key: nil, value: [UInt8(index)], timestampMs: run.cluster.wallMs)
        let dueMs = window.start.milliseconds + run.pick(0...3_000)
        guard let value = try? WaitingRecord(record, hasPointer: false, basis: .delay).encoded() else { return }
        delayed.append((record.value, nil))
        let key = TimerID(topic: "t", dueMs: dueMs, nonce: name).key(dueMs: dueMs)
        let write = NamedWrite(key: key, name: name, change: .put(value: value, ttlMs: nil, condition: .absent))
        run.loseFirstAttempt(.namedWrite(write), within: window, to: [run.anyNode()])
        retry(
            Call(write: write, window: window) { [self] in delayed[index].isStored = $0?.applied == true },
            repeats: false)
    }

    // MARK: Operations

    private static func number(in cell: Cell?) -> Int? {
        cell?.value(atMs: 0).flatMap { Int(String(decoding: $0, as: UTF8.self)) }
    }

    private func observe(_ cell: Cell?, of register: Register) {
        guard let cell else { return }
        if let value = Self.number(in: cell) { register.seen = (value, cell.version) }
        if let base = cell.base, base >= cell.version {
            faults.append(Failure(check: "versions", detail: "a version of \(register.key) is not above its base"))
        }
    }

    private func read(_ register: Register) {
        let invokedMs = nowMs
        run.send(.readRequest(ReadRequest(key: register.key, consistency: .quorum))) { [self] response in
            guard case .readAnswer(let answer)? = response else { return }
            observe(answer.cell, of: register)
            register.history.append(
                .init(kind: .read(Self.number(in: answer.cell)), invokedMs: invokedMs, returnedMs: nowMs))
        }
    }

    private func overwrite(_ register: Register, with value: Int?) {
        let (index, invokedMs) = (register.history.count, nowMs)
        register.history.append(.init(kind: .write(value), invokedMs: invokedMs, returnedMs: .max))
        let deletion = Message.writeRequest(
            WriteRequest(key: register.key, consistency: .quorum, change: .delete(condition: .none)))
        run.send(value.map { .put($0, to: register.key) } ?? deletion) { [self] response in
            guard case .writeAnswer? = response else { return }
            register.history[index] = .init(kind: .write(value), invokedMs: invokedMs, returnedMs: nowMs)
        }
    }

    private func begin(
        _ register: Register, expecting expected: (value: Int, version: Ballot)?, within window: WriteWindow
    )
        -> Call
    {
        let (value, index, invokedMs) = (nextNumber(), register.history.count, nowMs)
        let kind = RegisterOperation.Kind.compareAndSet(expected: expected?.value, new: value)
        register.history.append(.init(kind: kind, invokedMs: invokedMs, returnedMs: .max))
        let change = RegisterChange.put(
            value: Array("\(value)".utf8), ttlMs: nil, condition: expected.map { .version($0.version) } ?? .absent)
        let write = NamedWrite(key: register.key, name: Self.firstName + 2 * UInt64(value), change: change)
        return Call(write: write, window: window) { [self] answer in
            guard let answer else {
                // No history has this value, so the operation must be left out of every order.
                register.history[index] = .init(
                    kind: .compareAndSet(expected: -1, new: -value), invokedMs: invokedMs, returnedMs: .max)
                return
            }
            let refusal = RegisterOperation.Kind.refused(
                expected: expected?.value, found: Self.number(in: answer.current))
            register.history[index] = .init(
                kind: answer.applied ? kind : refusal, invokedMs: invokedMs, returnedMs: nowMs)
            observe(answer.current, of: register)
            guard let version = answer.version else { return }
            register.seen = (value, version)
            if version.time <= window.start || version <= expected?.version ?? .zero {
                faults.append(Failure(check: "versions", detail: "a named version of \(register.key) is too early"))
            }
        }
    }

    private func change(_ register: Register, expecting expected: (value: Int, version: Ballot)?) {
        let call = begin(register, expecting: expected, within: run.newWindow())
        let message = Message.namedWrite(call.write)
        guard run.pick(0...1) == 0 else {
            run.loseFirstAttempt(message, within: call.window, to: [run.anyNode()])
            return retry(call)
        }
        guard call.window.contains(HybridTime(milliseconds: run.cluster.wallMs)) else { return call.conclude(nil) }
        run.send(message, flags: .bounded) { [self] response in
            switch response {
            case .writeAnswer(let answer)?: call.conclude(answer)
            case .error(let error)? where error.code == .boundPassed || error.code == .noQuorum: call.conclude(nil)
            default: retry(call)
            }
        }
    }

    /// Plays the gateway that holds the call's claim.
    /// - Parameter repeats: whether a missing write is made under the same name.
    private func retry(_ call: Call, repeats: Bool = true) {
        let (change, limits) = (
            LostChange(named: call.write.name, of: call.write.key, within: call.window), run.cluster.limits
        )
        guard run.cluster.wallMs > change.settledMs else {
            return run.after(ms: change.settledMs + 1 - run.cluster.wallMs) { [self] in retry(call, repeats: repeats) }
        }
        run.send(.readRequest(ReadRequest(key: change.key, consistency: .serial)), flags: .bounded) { [self] response in
            guard case .readAnswer(let read)? = response else { return retry(call, repeats: repeats) }
            let isOld = run.cluster.wallMs + limits.clockDriftMaxMs >= call.window.start.milliseconds + limits.graceMs
            let verdict = change.verdict(read.cell, mayBeForgotten: isOld)
            if verdict != .unknown { settledByRetry += 1 }
            if case .done(let answer) = verdict { return call.conclude(answer) }
            guard verdict == .missing else { return }
            guard repeats else { return call.conclude(nil) }
            run.send(.namedWrite(call.write)) { [self] response in
                // The gateway of a retry may die too. The next one takes over once its writes have settled.
                if case .writeAnswer(let answer)? = response, run.pick(0...4) > 0 { return call.conclude(answer) }
                run.after(ms: 2 * limits.operationTimeoutMs + limits.clockDriftMaxMs) { [self] in retry(call) }
            }
        }
    }
}
