import Wire
import WireTransport

/// A caller whose transaction waits for its turn in a partition.
struct TransactionCaller: Sendable {
    let trace: TraceContext?
    /// Gets nil if the transaction has had no effect and will get no turn.
    let continuation: CheckedContinuation<Result<Transacted, ClientError>?, Never>
}

/// Sends the transactions that ``TransactionTurns`` lets go.
extension QueueEngine {
    func startTransactions(in lane: QueueLane, nowMs: UInt64) {
        guard lane.flight == nil, let turn = lane.turns.begin(nowMs: nowMs) else { return }
        let traces = turn.members.compactMap(\.caller.trace)
        Task {
            let response = await Tracing.$current.withValue(traces.first(where: \.isSampled) ?? traces.first) {
                await send(turn.combined)
            }
            let ended = lane.turns.end(turn, response, nowMs: SystemClock.monotonicMs, clusterMs: client.router.nowMs)
            for (caller, result) in ended { caller.continuation.resume(returning: result) }
            if closure == nil { advance() } else { dismissTransactions(of: lane, dueByMs: .max) }
        }
    }

    func dismissTransactions(of lane: QueueLane, dueByMs: UInt64) {
        for caller in lane.turns.removeOverdue(nowMs: dueByMs) { caller.continuation.resume(returning: nil) }
    }

    private func send(_ combined: CombinedTransaction) async -> Result<Transacted, ClientError> {
        do throws(ClientError) { return .success(try await client.sendOnce(combined.request())) } catch {
            return .failure(error)
        }
    }
}
