import Claims
import StormoClient
import Wire

/// Decides what a request means for its write: a plain one, a resumed claim, or a first attempt, recall or retry with a write id
/// (docs/internals/clients.md).
struct WritePath {
    private let services: GatewayServices

    init(_ services: GatewayServices) { self.services = services }

    private var attempts: FirstAttempts { services.firstAttempts }

    func perform<Write: RetriableWrite>(_ write: Write, for call: Call) async throws -> Write.Outcome {
        try checkID(of: call, needsName: write.needsNamedID)
        switch (call.attempt, call.resumption) {
        case (nil, nil): return try await write.perform(number: call.idempotencyNumber)
        case (nil, let resumption?): return try await write.resume(resumption, number: call.idempotencyNumber)
        case (.first(let id)?, _):
            let entries = write.entries
            let number = entries.isEmpty ? nil : attempts.begin(id, of: call.identity, entries)
            var results: [AttemptResult]?
            defer { attempts.finish(number, results ?? entries.map { _ in .unknown }) }
            let outcome = try await write.performFirst(id, name: id.producerID(of: call.identity))
            results = write.results(of: outcome)
            return outcome
        case (.recall(let id)?, _):
            let entries = write.entries
            guard !entries.isEmpty,
                let outcome = write.outcome(recalling: try await attempts.results(of: id, by: call.identity, entries))
            else { throw Problem.resultNotRemembered }
            return outcome
        case (.retry(let id)?, let resumption):
            return try await write.retry(id, name: id.producerID(of: call.identity), resumption)
        }
    }

    /// Like ``perform(_:for:)``, but a write that is one request to the cluster stays on the event loop.
    func reply(to write: KeyWrite, for call: Call, _ respond: @escaping @Sendable (Key, WriteAnswer) -> Response)
        -> Reply
    {
        guard write.requirement == nil, call.attempt == nil, !call.isResumed else {
            return .task { respond(write.key, try await perform(write, for: call)) }
        }
        let trace = call.record.trace.context
        return .callback { done in
            services.client.write(write.key, write.change(), consistency: write.consistency, trace: trace) { answer in
                write.wakeReaders()
                done(Result { respond(write.key, try answer.get()) })
            }
        }
    }

    /// A batch stays on the event loop too. It is never resumed, and each of its writes is retried alone.
    func reply(
        to batch: KeyBatch, for call: Call, _ respond: @escaping @Sendable (KeyBatch, KeyBatch.Answers) -> Response
    )
        throws(Problem) -> Reply
    {
        try checkID(of: call, needsName: batch.needsNamedID)
        if case .recall(let id)? = call.attempt {
            return .task {
                respond(batch, try await attempts.results(of: id, by: call.identity, batch.entries).map(\.writeAnswer))
            }
        }
        let (id, trace) = (call.attempt?.id, call.record.trace.context)
        return .callback { done in
            let number = id.flatMap { attempts.begin($0, of: call.identity, batch.entries) }
            let name = id.flatMap { $0.isNamed ? $0.producerID(of: call.identity) : nil }
            batch.start(by: services.client, within: id?.window, name: name, trace: trace) { answers in
                if number != nil { attempts.finish(number, answers.map { AttemptResult($0) }) }
                services.context.keyWaits.wake(batch.writes.lazy.map { $0.key })
                done(.success(respond(batch, answers)))
            }
        }
    }

    private func checkID(of call: Call, needsName: @autoclosure () -> Bool) throws(Problem) {
        if call.attempt?.id.isNamed == false, needsName() { throw .notPlainWrite }
    }
}
