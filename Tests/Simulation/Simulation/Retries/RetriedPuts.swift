import NodeCore
import Wire

/// Plain puts, retried puts and reads of a few keys. Each key's history must be linearizable, with a retried put as one operation.
final class RetriedPuts {
    private typealias Call = (key: Int, index: Int)

    private unowned let run: RetryRun
    private var histories = [[RegisterOperation]](repeating: [], count: 6)
    private var settledByRetry = 0

    init(run: RetryRun) { self.run = run }

    var failures: [Failure] {
        histories.indices.filter { !Linearizability.holds(histories[$0]) }.map {
            Failure(check: "linearizability", detail: "no order explains the history of key \($0)")
        } + (settledByRetry > 0 ? [] : [Failure(check: "progress", detail: "no retry has settled its put")])
    }

    func read() {
        let (key, invokedMs) = (anyKey(), run.cluster.nowMs)
        run.send(.readRequest(ReadRequest(key: Key("\(key)"), consistency: .quorum))) { [self] response in
            guard case .readAnswer(let answer)? = response else { return }
            let value = answer.cell?.value(atMs: 0).flatMap { Int(String(decoding: $0, as: UTF8.self)) }
            histories[key].append(.init(kind: .read(value), invokedMs: invokedMs, returnedMs: run.cluster.nowMs))
        }
    }

    func put() {
        let key = anyKey()
        let call = (key: key, index: histories[key].count)
        let message = Message.put(call.index, to: Key("\(key)"))
        histories[key].append(.init(kind: .write(call.index), invokedMs: run.cluster.nowMs, returnedMs: .max))
        guard run.pick(0...1) == 0 else {
            return run.send(message) { [self] in if case .writeAnswer? = $0 { acknowledge(call) } }
        }
        let (window, nowMs) = (run.newWindow(), run.cluster.wallMs)
        run.loseFirstAttempt(message, within: window, to: [run.anyNode()])
        let write = LostWrite(
            message, sentAt: window.start, begunBy: HybridTime(milliseconds: nowMs),
            driftMaxMs: run.cluster.limits.clockDriftMaxMs)
        guard let write else { preconditionFailure("a plain put is an overwrite") }
        run.after(ms: max(nowMs, window.settledMs + 1) - nowMs) { [self] in retry(write, call) }
    }

    private func retry(_ write: LostWrite, _ call: Call) {
        run.send(.readRequest(ReadRequest(key: write.key, consistency: .serial))) { [self] response in
            guard case .readAnswer(let answer)? = response else { return retry(write, call) }
            follow(write.verdict(answer.cell), write, found: answer.cell, call)
        }
    }

    private func follow(_ verdict: LostWrite.Verdict, _ write: LostWrite, found: Cell?, _ call: Call) {
        switch verdict {
        case .unknown: break
        case .done:
            settledByRetry += 1
            acknowledge(call)
        case .missing(let change):
            run.send(.writeRequest(WriteRequest(key: write.key, consistency: .serial, change: change))) { [self] in
                // The gateway of a retry may die too.
                guard case .writeAnswer(let answer)? = $0, run.pick(0...4) > 0 else { return retry(write, call) }
                follow(write.verdict(answer, after: found), write, found: answer.current, call)
            }
        }
    }

    private func acknowledge(_ call: Call) {
        let begun = histories[call.key][call.index]
        histories[call.key][call.index] = .init(
            kind: begun.kind, invokedMs: begun.invokedMs, returnedMs: run.cluster.nowMs)
    }

    private func anyKey() -> Int { Int(run.pick(0...UInt64(histories.count - 1))) }
}
