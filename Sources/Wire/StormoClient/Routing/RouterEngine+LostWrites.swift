import NIOCore
import Wire
import WireTransport

extension RouterEngine {
    /// Ends a write whose connection was lost before its answer came: with what became of it where that can be found out, else with
    /// `error`.
    func end(_ operation: Operation, lostFor reason: CloseReason, _ error: ClientError) {
        // Without a bound, it is only known when a node stops that has closed the connection itself, as a killed one has.
        guard configuration.findsLostWrites, reason == .remote || operation.isBounded,
            let write = LostWrite(
                operation.message, sentAt: operation.sentAt, driftMaxMs: configuration.clockDriftMaxMs,
                leadMs: clock.leadMs)
        else { return endUnknown(operation, error) }
        counters.lostWrites.count()
        let stopMs = Int64(configuration.operationTimeoutMs) + ClientLimits.lostWriteMarginMs
        let search = Search(write: write, operation: operation, error: error, until: .now() + .milliseconds(stopMs))
        guard operation.isBounded else { return after(ms: stopMs, search) { $0.read(search) } }
        // The frame was stamped between `sentAt` and now.
        read(search, stampedAfterMs: clock.now().milliseconds + FrameHeader.versionBoundMs)
    }

    /// Looks for a write that another process lost, and that can get no further version.
    func settle(
        _ write: LostWrite, _ message: Message,
        completion: @escaping @Sendable (Result<WriteAnswer, ClientError>) -> Void
    ) {
        counters.lostWrites.count()
        let timeoutMs = configuration.operationTimeoutMs
        let operation = Operation(
            message: message, route: .key(write.key), safety: .once, timeoutMs: timeoutMs, attemptMs: timeoutMs,
            completion: .write(completion))
        let error = ClientError.outcomeUnknown(
            "\(write.key) has changed since the first attempt, or its replicas do not respond")
        read(Search(write: write, operation: operation, error: error, until: operation.deadline))
    }

    /// A lost write whose outcome is being found out.
    private struct Search {
        let write: LostWrite
        let operation: Operation
        let error: ClientError
        /// Until then a read without a verdict is repeated: a later overwrite by another client may give one.
        let until: NIODeadline
    }

    private func after(ms: Int64, _ search: Search, _ step: @escaping (RouterEngine) -> Void) {
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(ms)) { [weak self] in
            guard let self else { return search.operation.complete(.failure(search.error)) }
            step(self)
        }
    }

    /// A coordinator's ballots are later than the stamp of its request, so this read's ballot is above every version of the write.
    private func read(_ search: Search, stampedAfterMs boundMs: UInt64) {
        let nowMs = clock.now().milliseconds
        guard nowMs <= boundMs, .now() < search.until else { return read(search) }
        after(ms: Int64(min(boundMs + 1 - nowMs, FrameHeader.versionBoundMs + 1)), search) {
            $0.read(search, stampedAfterMs: boundMs)
        }
    }

    private func read(_ search: Search) {
        let (write, operation) = (search.write, search.operation)
        let request = ReadRequest(key: write.key, consistency: .serial)
        send(.readRequest(request), to: .key(write.key), safety: .repeatable, trace: nil) { [weak self] result in
            guard let self, case .success(.readAnswer(let answer)) = result else {
                return operation.complete(.failure(search.error))
            }
            let verdict = write.verdict(answer.cell)
            if verdict == .unknown, .now() < search.until {
                return after(ms: ClientLimits.lostWriteRereadMs, search) { $0.read(search) }
            }
            follow(verdict, write, found: answer.cell, repeats: 0, of: operation, search.error)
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
        send(.writeRequest(request), to: .key(write.key), safety: .once, trace: nil, within: operation.window) {
            [weak self] result in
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
