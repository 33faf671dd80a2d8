/// The validated arguments of a receive.
package struct QueueDemand: Sendable {
    let max: Int
    /// 0 for a receive that does not wait.
    package fileprivate(set) var waitMs: UInt64
    let ackWaitMs: UInt64?
    /// Successive messages of one key that an ordered queue may return.
    package var perKeyMax = 1
    private(set) var isolatesSuspects = true

    /// Throws for the first argument that is out of range for every queue.
    package init(max: Int, waitMs: UInt64, ackWaitMs: UInt64?) throws(QueueError) {
        try QueueLimits.check(.max, max, in: 1...QueueLimits.batchMax, "messages")
        try QueueLimits.check(.wait, waitMs, in: 0...QueueLimits.waitMsMax, "ms")
        if let ackWaitMs { try QueueLimits.check(ackWaitMs: ackWaitMs, ownsTopic: true) }
        (self.max, self.waitMs, self.ackWaitMs) = (max, waitMs, ackWaitMs)
    }

    /// Lets a batch hold any messages of a key, also those that have missed their deadlines.
    package mutating func fillBatches() { (perKeyMax, isolatesSuspects) = (max, false) }
}

extension StormoClient {
    /// Takes messages, and acknowledges others in the same write if they share a partition. Returns the stale receipts too.
    package func receive(
        from queue: String, _ demand: QueueDemand, acknowledging receipts: [QueueReceipt] = []
    ) async throws(QueueError) -> (messages: [QueueMessage], stale: [QueueReceipt]) {
        try await router.queues.withEngine(of: queue, client: self) { engine throws(QueueError) in
            try await engine.receive(demand, acknowledging: receipts)
        }
    }

    /// Asks the queues one after the other, and then waits for all of them. A queue that the cluster cannot serve is passed over.
    package func receive(
        fromFirstOf queues: [String], _ demand: QueueDemand
    ) async throws(QueueError) -> (queue: String, messages: [QueueMessage])? {
        try QueueLimits.check(.queues, queues.count, in: 1...QueueLimits.prioritiesMax, "queues")
        // A mistyped name must not hide behind a busy queue.
        for queue in queues { try await router.queues.withEngine(of: queue, client: self) { _ in } }
        var immediate = demand
        immediate.waitMs = 0
        var failure: QueueError?
        for queue in queues.dropLast(demand.waitMs > 0 ? 1 : 0) {
            do throws(QueueError) {
                let messages = try await receive(from: queue, immediate).messages
                if !messages.isEmpty { return (queue, messages) }
            } catch {
                guard case .cluster = error else { throw error }
                failure = error
            }
        }
        if demand.waitMs > 0 { return try await waitForFirst(of: queues, demand) }
        if let failure { throw failure }
        return nil
    }

    private func waitForFirst(
        of queues: [String], _ demand: QueueDemand
    ) async throws(QueueError) -> (queue: String, messages: [QueueMessage])? {
        var found: [(rank: Int, messages: [QueueMessage])] = []
        var failure: QueueError?
        await withTaskGroup(of: (Int, Result<[QueueMessage], QueueError>).self) { group in
            for (rank, queue) in queues.enumerated() {
                group.addTask {
                    do throws(QueueError) {
                        let messages = try await self.receive(from: queue, demand).messages
                        return (rank, .success(messages))
                    } catch {
                        return (rank, .failure(error))
                    }
                }
            }
            for await (rank, result) in group {
                switch result {
                case .success(let messages):
                    guard !messages.isEmpty else { continue }
                    found.append((rank, messages))
                case .failure(let error):
                    failure = failure ?? error
                    if case .cluster = error { continue }
                }
                group.cancelAll()
            }
        }
        found.sort { $0.rank < $1.rank }
        for (rank, messages) in found.dropFirst() { await router.queues.engine(of: queues[rank])?.release(messages) }
        if let first = found.first { return (queues[first.rank], first.messages) }
        if let failure { throw failure }
        return nil
    }
}
