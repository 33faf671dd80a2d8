import StormoClient

/// `DeleteMessage`, `ChangeMessageVisibility` and their batches. All can be repeated.
struct MessageSettling: Sendable {
    private enum Verdict: Hashable {
        case delete
        /// Nil for the queue's visibility timeout.
        case hide(seconds: Int?)
    }

    private struct Entry {
        let receipt: QueueReceipt
        let verdict: Verdict
    }

    let request: SQSRequest

    private static let foreignReceipt = SQSError(.receiptHandleIsInvalid, "this queue has not issued the ReceiptHandle")
    private static let staleReceipt = SQSError(
        .invalidParameterValue, "the ReceiptHandle has expired: its message was deleted, made visible or received again"
    )

    func settle() async throws -> SQSOutput.Members? {
        let batch = try SQSBatch(request.action, request.input)
        let configuration = try await request.queue().configuration
        let isStandard = configuration.ownsTopic && !configuration.isOrdered
        let entries = batch.parse(parse)
        var results = entries.map { $0.map { _ in SQSOutput.Members() } }
        var open = entries.enumerated().compactMap { place, entry in
            (try? entry.get()).map { (place: place, entry: $0) }
        }
        // The entries with one verdict are one native request. A foreign receipt refuses it, and it is sent again without that one.
        while let verdict = open.first?.entry.verdict {
            let group = open.filter { $0.entry.verdict == verdict }
            do {
                let stale = try await apply(verdict, to: group.map(\.entry.receipt))
                // In a standard queue a deletion is stale only if the message has left for the dead-letter queue.
                for (place, entry) in group where stale.contains(entry.receipt) && !(isStandard && verdict == .delete) {
                    results[place] = .failure(Self.staleReceipt)
                }
                open.removeAll { $0.entry.verdict == verdict }
            } catch QueueError.invalidReceipt(_, let index) {
                results[group[index].place] = .failure(Self.foreignReceipt)
                open.removeAll { $0.place == group[index].place }
            }
        }
        let result = try batch.result(results)
        return request.action.isBatch ? result : nil
    }

    private func parse(_ input: SQSInput) throws(SQSError) -> Entry {
        guard let receipt = QueueReceipt(try input.requiredText("ReceiptHandle")) else { throw Self.foreignReceipt }
        if request.action == .deleteMessage || request.action == .deleteMessageBatch {
            return Entry(receipt: receipt, verdict: .delete)
        }
        let seconds = try input.integer("VisibilityTimeout", in: SQSLimits.visibilitySeconds)
        guard seconds != nil || request.action.isBatch else { throw .missing("VisibilityTimeout") }
        return Entry(receipt: receipt, verdict: .hide(seconds: seconds))
    }

    /// Returns the stale receipts.
    private func apply(_ verdict: Verdict, to receipts: [QueueReceipt]) async throws -> [QueueReceipt] {
        let (client, queue) = (request.client, request.queueName)
        if verdict == .delete { request.service.context.attendance.release(receipts, in: queue) }
        return switch verdict {
        case .delete: try await client.ack(receipts, in: queue)
        case .hide(let seconds):
            try await client.changeVisibility(receipts, in: queue, ms: seconds.map { UInt64($0) * 1_000 })
        }
    }
}
