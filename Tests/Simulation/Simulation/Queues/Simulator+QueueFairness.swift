import NodeCore
import QueueCore
import Wire

/// The checks in which one worker has the queue to itself: runs of a key, earlier receipts, and fairness.
extension Simulator {
    /// Receives in which a ready message must come, beside two that keep failing: three for each of those, and a turn for all.
    private static let receivesMax = 10

    func checkSingleWorker(_ plan: QueuePlan) {
        // An earlier check that was cut short has left its slow messages behind.
        guard cluster.run(forMs: 5_000, until: { queues.latest.state.settledEnd == queues.log.end }) else { return }
        queues.areWorkersStopped = true
        for index in queues.gateways.indices {
            for number in queues.gateways[index].receives.keys.sorted() { handle(.cancel(number), at: index, plan) }
        }
        let gateway = addGateway(plan)
        if checkRun(through: gateway, plan), checkEarlierReceipt(through: gateway, plan),
            checkSuspectInRun(through: gateway, plan)
        {
            checkFairness(through: addGateway(plan), plan)
        }
    }

    /// The first message of a run returns while its worker has the second. Returns whether the queue is empty afterwards.
    private func checkRun(through gateway: Int, _ plan: QueuePlan) -> Bool {
        guard plan.policy.isOrdered else { return true }
        for _ in 0..<2 { queues.log.append(key: [200]) }
        let run = receive(2, perKeyMax: 2, through: gateway, plan)
        // A fetch may have ended between the two.
        guard run.count == 2, isStale(.nack(delayMs: 0, reason: nil), run[0], through: gateway, plan) == false else {
            return false
        }
        guard receive(2, perKeyMax: 2, through: gateway, plan).isEmpty else {
            fail("runs", "offset \(run[0].offset) is delivered while a worker has the rest of its run")
            return false
        }
        return run.allSatisfy { isStale(.ack, $0, through: gateway, plan) == false }
    }

    /// The second message of a run misses two deadlines, and so must go alone, while two receives wait. The history checks their order.
    /// Returns whether the queue is empty afterwards.
    private func checkSuspectInRun(through gateway: Int, _ plan: QueuePlan) -> Bool {
        guard plan.perKeyMax > 1, !plan.policy.ownsTopic else { return true }
        for _ in 0..<2 { queues.log.append(key: [201]) }
        guard receive(2, perKeyMax: 2, ackWaitMs: plan.ackWaitMs, through: gateway, plan).count == 2 else {
            return false
        }
        _ = cluster.run(forMs: 2 * plan.ackWaitMs) { false }
        let run = receive(2, perKeyMax: 2, ackWaitMs: plan.ackWaitMs, through: gateway, plan)
        guard run.count == 2, isStale(.nack(delayMs: 0, reason: nil), run[0], through: gateway, plan) == false else {
            return false
        }
        let waitMs = 2 * plan.ackWaitMs
        for _ in 0..<2 {
            let number = nextQueueRequest()
            queues.gateways[gateway].receives[number] = 0
            handle(
                .receive(number, max: 2, waitMs: waitMs, ackWaitMs: Self.slowMs, batching: plan.batching(perKeyMax: 2)),
                at: gateway, plan)
        }
        _ = cluster.run(forMs: waitMs + 2 * schedulerPatienceMs) { queues.gateways[gateway].receives.isEmpty }
        guard let first = queues.held[0].first, isStale(.ack, first, through: gateway, plan) == false,
            let second = receive(1, through: gateway, plan).first
        else { return false }
        return isStale(.ack, second, through: gateway, plan) == false
    }

    /// A worker changes the visibility of a message that was received again. Returns whether the queue is empty afterwards.
    private func checkEarlierReceipt(through gateway: Int, _ plan: QueuePlan) -> Bool {
        queues.log.append(key: nil)
        guard let first = receive(1, through: gateway, plan).first,
            isStale(.changeVisibility(ms: 0), first, through: gateway, plan) == false,
            let second = receive(1, through: gateway, plan).first,
            let isRefused = isStale(.changeVisibility(ms: Self.slowMs), first, through: gateway, plan)
        else { return false }
        if isRefused == (plan.policy.ownsTopic && !plan.policy.isOrdered) {
            fail("visibility", "the receipt of an earlier delivery is \(isRefused ? "stale" : "accepted")")
        }
        return isStale(.ack, second, through: gateway, plan) == false
    }

    /// Two messages fail at once in every delivery, so that no receive ever waits. A third arrives unannounced.
    private func checkFairness(through gateway: Int, _ plan: QueuePlan) {
        func failNext() -> Offset? {
            guard let delivery = receive(1, through: gateway, plan).first,
                isStale(.nack(delayMs: 0, reason: nil), delivery, through: gateway, plan) == false
            else { return nil }
            return delivery.offset
        }
        let first = queues.log.end
        for _ in 0..<2 { queues.log.append(key: nil) }
        for _ in 0..<Self.receivesMax { guard failNext() != nil else { return } }
        queues.log.append(key: nil)
        // The gateway looks for new records with its first delivery after this time, and then needs two round trips.
        _ = cluster.run(forMs: QueueTuning.refreshMs) { false }
        guard failNext() != nil else { return }
        _ = cluster.run(forMs: schedulerPatienceMs + 4 * plan.pauseMaxMs) { false }
        var waiting = Array(first..<queues.log.end)
        for _ in 0..<Self.receivesMax where !waiting.isEmpty {
            guard let offset = failNext() else { return }
            waiting.removeAll { $0 == offset }
            // A record that the gateway lacks is fetched meanwhile.
            _ = cluster.run(forMs: 2 * plan.pauseMaxMs) { false }
        }
        statistics.add(.outcomes, "fair deals")
        if let offset = waiting.first {
            fail("fairness", "offset \(offset) is ready, and not among \(Self.receivesMax) deliveries")
        }
    }

    /// Returns the messages of one receive that does not wait. By default they stay with the worker until it settles them.
    private func receive(
        _ max: Int, perKeyMax: Int = 1, ackWaitMs: UInt64 = Simulator.slowMs, through gateway: Int, _ plan: QueuePlan
    )
        -> [QueueDelivery]
    {
        let number = nextQueueRequest()
        queues.held[0] = []
        queues.gateways[gateway].receives[number] = 0
        handle(
            .receive(number, max: max, waitMs: 0, ackWaitMs: ackWaitMs, batching: plan.batching(perKeyMax: perKeyMax)),
            at: gateway, plan)
        _ = cluster.run(forMs: 2 * schedulerPatienceMs) { queues.gateways[gateway].receives[number] == nil }
        return exchange(&queues.held[0], with: [])
    }
}
