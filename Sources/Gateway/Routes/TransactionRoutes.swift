import HTTPTypes
import JSON
package import StormoClient
import Wire
import WireTransport

/// One request that checks and writes keys, publishes records and acknowledges messages.
struct TransactionRoutes {
    let services: GatewayServices

    var routes: [Route] {
        [Route(.post, "/txn", .client, Operation.transact.quick.checkedByHandler, touches: .eachEntry, transact)]
    }

    private func transact(_ call: Call) async throws -> Response {
        let transaction = try TransactionDocument.transaction(
            call.json, of: call.body, nowMs: services.client.timeOfDayMs)
        try authorize(transaction, for: call.identity)
        try await requireStored("checks", transaction.checks.map(\.key))
        try await requireStored("reads", transaction.reads)
        try await requireStored("writes", transaction.writes.map(\.key))
        let key = call.head.headers.idempotencyKey
        // A short request can read megabytes.
        let memory = transaction.reads.isEmpty ? nil : try await services.context.memory.reservePage(for: call)
        defer { memory?.release() }
        let result = try await services.client.transact(
            transaction, idempotencyKey: key, scope: IdempotentAnswers.scope(of: call.identity),
            waitsForRecords: !Self.prefersEarlyResponse(call))
        guard result.isCommitted else {
            let refusal = TransactionDocument.refusal(result, of: transaction)
            throw result.isReplayed ? refusal.replayed : refusal
        }
        let headers: HTTPFields = result.isReplayed ? [.idempotencyReplayed: "true"] : [:]
        services.context.keyWaits.wake(transaction.writes.lazy.map { $0.key })
        return .object(status: result.isPending ? .accepted : .ok, headers: headers) {
            TransactionDocument.writeMembers(of: result, for: transaction, to: &$0)
        }
    }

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
