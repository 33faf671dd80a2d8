import HTTPTypes
import JSON
import NIOCore
package import StormoClient
import Wire
import WireTransport

/// Transactions, which check and write keys, publish records and acknowledge messages.
struct TransactionRoutes {
    let services: GatewayServices

    /// Transactions in one request.
    static let batchMax = 128
    /// After so many milliseconds, a batch is answered without its slow transactions.
    static let batchWaitMs = 250

    var routes: [Route] {
        [
            Route(.post, "/txn", .client, Operation.transact.quick.checkedByHandler, touches: .eachEntry, transact),
            Route(
                .post, "/txn/batch", .client, Operation.transactMany.quick, touches: .eachEntry,
                transactMany),
        ]
    }

    private func transact(_ call: Call) async throws -> Response {
        let transaction = try await admit(call.json, of: call)
        // A short request can read megabytes.
        let memory = transaction.reads.isEmpty ? nil : try await services.context.memory.reservePage(for: call)
        defer { memory?.release() }
        let result = try await commit(
            Submission(
                transaction: transaction, key: call.head.headers.idempotencyKey,
                waitsForRecords: !Self.prefersEarlyResponse(call)),
            for: call.identity)
        let headers: HTTPFields = result.isReplayed ? [.idempotencyReplayed: "true"] : [:]
        return .object(status: result.isPending ? .accepted : .ok, headers: headers) {
            TransactionDocument.writeMembers(of: result, for: transaction, to: &$0)
        }
    }

    private struct Submission: Sendable {
        let transaction: Transaction
        let key: String?
        let waitsForRecords: Bool
    }

    /// Parses a transaction, and checks that its caller may run it.
    private func admit(_ json: JSONValue, of call: Call) async throws -> Transaction {
        let transaction = try TransactionDocument.transaction(json, of: call.body, nowMs: services.client.timeOfDayMs)
        try authorize(transaction, for: call.identity)
        try await requireStored("checks", transaction.checks.map(\.key))
        try await requireStored("reads", transaction.reads)
        try await requireStored("writes", transaction.writes.map(\.key))
        return transaction
    }

    /// Throws the problem of a refusal.
    private func commit(_ submission: Submission, for identity: Identity) async throws -> TransactionResult {
        let transaction = submission.transaction
        let result = try await services.client.transact(
            transaction, idempotencyKey: submission.key, scope: IdempotentAnswers.scope(of: identity),
            waitsForRecords: submission.waitsForRecords)
        guard result.isCommitted else {
            let refusal = TransactionDocument.refusal(result, of: transaction)
            throw result.isReplayed ? refusal.replayed : refusal
        }
        services.context.keyWaits.wake(transaction.writes.lazy.map { $0.key })
        return result
    }

    // MARK: Many at once

    private typealias Outcome = Result<TransactionResult, Problem>

    private static let stillRunning = Problem(
        .gatewayTimeout, "outcome_unknown", "The transaction is still running",
        "the others were faster: send it to POST /txn with its key")

    private func transactMany(_ call: Call) async throws -> Response {
        let (submissions, identity) = (try await submissions(of: call), call.identity)
        let outcomes = await withCheckedContinuation { (next: CheckedContinuation<[Outcome?], Never>) in
            let cutoff = SlowKeyCutoff<Outcome>(keys: submissions.count) { next.resume(returning: $0) }
            cutoff.startTimer(ms: Self.batchWaitMs, on: call.channel.eventLoop)
            for (index, submission) in submissions.enumerated() {
                Task {
                    do { cutoff.store(.success(try await commit(submission, for: identity)), at: index) } catch {
                        cutoff.store(.failure(Pipeline.problem(of: error)), at: index)
                    }
                }
            }
        }
        return .object {
            $0.objects("results", Array(zip(submissions, outcomes))) { entry, writer in
                switch entry.1 ?? .failure(Self.stillRunning) {
                case .success(let result):
                    writer.member("status", result.isPending ? 202 : 200)
                    TransactionDocument.writeMembers(of: result, for: entry.0.transaction, to: &writer)
                case .failure(let problem): problem.writeMembers(instance: call.record.instance, to: &writer)
                }
            }
        }
    }

    private func submissions(of call: Call) async throws -> [Submission] {
        var fields = try FieldReader(call)
        fields.refuseOthers(than: ["transactions"])
        let entries = fields.entries("transactions") { entry -> (JSONValue, String?, Bool)? in
            entry.refuseOthers(than: ["idempotency_key", "transaction", "respond_async"])
            let json = entry.member("transaction", "an object without reads") { json -> JSONValue? in
                guard case .object(let members) = json, members["reads"] == nil else { return nil }
                return json
            }
            let (key, isAsync) = (entry.text("idempotency_key", bytesMax: 255), entry.isSet("respond_async"))
            return json.map { ($0, key, isAsync) }
        }
        try fields.check()
        guard (1...Self.batchMax).contains(entries.count) else {
            throw Problem.invalidBody([
                FieldError(
                    field: "transactions", detail: "expected 1 to \(Self.batchMax) entries, found \(entries.count)")
            ])
        }
        var submissions: [Submission] = []
        for (index, (json, key, isAsync)) in entries.enumerated() {
            do {
                submissions.append(
                    Submission(transaction: try await admit(json, of: call), key: key, waitsForRecords: !isAsync))
            } catch let problem as Problem { throw problem.naming("transactions[\(index)]") }
        }
        return submissions
    }

    // MARK: Checks

    /// Whether the header `Prefer` has `respond-async` (RFC 7240).
    private static func prefersEarlyResponse(_ call: Call) -> Bool {
        call.header(.prefer)?.split(separator: ",").contains { preference in
            String(preference.prefix { $0 != ";" }).trimmingSpaces.lowercased() == "respond-async"
        } ?? false
    }

    /// Applies the rules of each entry's own route. This comes before a replay, so a withdrawn grant also hides stored outcomes.
    private func authorize(_ transaction: Transaction, for identity: Identity) throws(Problem) {
        try each("checks", transaction.checks) { check throws(Problem) in
            try identity.require(.read, check.resource.kind, check.resource.name)
        }
        try each("reads", transaction.reads) { key throws(Problem) in
            try identity.require(.read, .key, key.description)
        }
        try each("writes", transaction.writes) { write throws(Problem) in try authorize(write, for: identity) }
        try each("records", transaction.records) { publish throws(Problem) in
            // A replay publishes a dead letter to the topic that its header names, with an administrator's rights.
            for case let topic? in [publish.topic, DeadLetter(publish.record)?.topic] {
                // An id replaces the waiting record that has it.
                try identity.require(publish.id == nil ? .publish : .write, .topic, topic)
                try services.context.refuseWrite(toTopic: topic)
            }
        }
        try each("acks", transaction.acks) { ack throws(Problem) in try identity.require(.consume, .queue, ack.queue) }
        try each("cancels", transaction.cancels) { cancel throws(Problem) in
            try identity.require(.write, .topic, cancel.topic)
            try services.context.refuseWrite(toTopic: cancel.topic)
        }
    }

    private func authorize(_ write: Transaction.Write, for identity: Identity) throws(Problem) {
        guard identity.grants != nil || identity.role >= .operator else {
            throw identity.lacks(.operator, for: "writing a key")
        }
        try identity.require(.write, .key, write.key.description)
        switch write {
        case .put(let key, let value, _), .replace(let key, let value, _):
            try services.computedKeys.check(value, for: key)
        case .increment(let key, let amount, _, _): try services.computedKeys.check(Array("\(amount)".utf8), for: key)
        case .delete: break
        }
    }

    private func requireStored(_ list: String, _ keys: [Key]) async throws {
        for (index, key) in keys.enumerated() where services.computedKeys.mayCompute(key) {
            do { try await services.computedKeys.requireStored(key) } catch let problem as Problem {
                throw problem.naming("\(list)[\(index)]")
            }
        }
    }

    private func each<Entry>(
        _ list: String, _ entries: [Entry], _ check: (Entry) throws(Problem) -> Void
    ) throws(Problem) {
        for (index, entry) in entries.enumerated() {
            do { try check(entry) } catch { throw error.naming("\(list)[\(index)]") }
        }
    }
}

extension TransactionError: ProblemConvertible {
    package var problem: Problem {
        switch self {
        case .invalid(let entry, let detail): .invalidBody([FieldError(field: entry, detail: detail)])
        case .tooLarge(let entry, let detail): Problem(.refused(.transactionTooLarge, detail)).naming(entry)
        case .unknownTopic(let entry, let topic): .notFound("topic", "topic '\(topic)' does not exist").naming(entry)
        case .cluster(let error), .queue(_, .cluster(let error)): Problem(error)
        case .queue(let entry, .invalidReceipt(let queue, _)):
            .invalidReceipts([FieldError(field: "\(entry).receipt", detail: "was not issued by queue '\(queue)'")])
        case .queue(let entry, let error): error.problem.naming(entry)
        case .stored(let cause): (cause?.problem ?? .refusedEarlier).replayed
        }
    }
}

extension Problem {
    fileprivate static let refusedEarlier = Problem(
        .unprocessableContent, "idempotency_key_reused", "The idempotency key belongs to a refused request",
        TransactionError.formerCause)

    static func invalidReceipts(_ errors: [FieldError]) -> Problem {
        var problem = invalidBody(errors)
        (problem.code, problem.title) = ("invalid_receipt", "A receipt is not valid")
        return problem
    }

    /// The same problem as that of one entry of the body.
    fileprivate func naming(_ entry: String) -> Problem {
        var problem = self
        (problem.detail, problem.errors) = ("\(entry): \(detail)", [FieldError(field: entry, detail: detail)])
        return problem
    }
}
