import NIOCore
import Wire
import WireTransport

extension RouterEngine {
    /// Ends a write whose connection was lost before its answer came: with what became of it where that can be found out, else with
    /// `error`.
    func end(_ operation: Operation, lostFor reason: CloseReason, _ error: ClientError) {
        // Only of a node that has closed itself, as the system does for one that was killed, is it known when it stops.
        guard configuration.findsLostWrites, reason == .remote,
            let write = LostWrite(
                operation.message, sentAt: operation.sentAt, driftMaxMs: configuration.clockDriftMaxMs)
        else { return endUnknown(operation, error) }
        counters.lostWrites.count()
        let waitMs = Int64(configuration.operationTimeoutMs) + ClientLimits.lostWriteMarginMs
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(waitMs)) { [weak self] in
            guard let self else { return operation.complete(.failure(error)) }
            read(write, of: operation, error)
        }
    }

    private func read(_ write: LostWrite, of operation: Operation, _ error: ClientError) {
        let request = ReadRequest(key: write.key, consistency: .serial)
        send(.readRequest(request), to: .key(write.key), safety: .repeatable, trace: nil) { [weak self] result in
            guard let self, case .success(.readAnswer(let answer)) = result else {
                return operation.complete(.failure(error))
            }
            follow(write.verdict(answer.cell), write, found: answer.cell, repeats: 0, of: operation, error)
        }
    }

    private func follow(
        _ verdict: LostWrite.Verdict, _ write: LostWrite, found: Cell?, repeats: Int, of operation: Operation,
        _ error: ClientError
    ) {
        if case .done(let answer) = verdict { return operation.complete(.success(.writeAnswer(answer))) }
        guard case .missing(let change) = verdict, repeats < ClientLimits.lostWriteRepeatsMax else {
            return endUnknown(operation, error)
        }
        let request = WriteRequest(key: write.key, consistency: .serial, change: change)
        send(.writeRequest(request), to: .key(write.key), safety: .once, trace: nil) { [weak self] result in
            guard let self else { return operation.complete(.failure(error)) }
            guard case .success(.writeAnswer(let answer)) = result else { return endUnknown(operation, error) }
            follow(
                write.verdict(answer, after: found), write, found: answer.current, repeats: repeats + 1, of: operation,
                error)
        }
    }

    /// Nobody knows what became of it.
    private func endUnknown(_ operation: Operation, _ error: ClientError) {
        counters.outcomesUnknown.count()
        operation.complete(.failure(error))
    }
}
