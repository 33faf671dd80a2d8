import NodeCore
import QueueCore
import Wire

/// The checks of freed logs, purges, late acks, and wake-ups across gateways.
extension Simulator {
    /// Frees the log as soon as any state permits it, so that stale gateways meet the gap.
    func freeLog(before end: Offset) {
        guard end > queues.freedEnd else { return }
        let start = max(exchange(&queues.freedEnd, with: end), queues.purgedEnd)
        statistics.add(.outcomes, "logs of queues freed")
        var copied: Set<Offset> = []
        for case .copy(let offset, _) in queues.attachments.keys where queues.policy.lagMin != nil {
            copied.insert(offset)
        }
        if let offset = queues.history.unhandled(before: end).first(where: {
            $0 >= start && queues.log.removed[$0] == nil && !copied.contains($0)
        }) {
            fail("freed logs", "offset \(offset) is deleted before it is settled")
        }
    }

    /// The log is freed past a message that is delayed for an hour, and not past the later ones that are shelved soon after it.
    func checkLaggard(_ plan: QueuePlan) {
        guard let lagMin = plan.policy.lagMin else { return }
        func append(_ count: UInt64, _ verdict: QueueVerdict?) {
            for _ in 0..<count {
                queues.verdicts[queues.log.end] = verdict
                queues.log.append(key: nil)
            }
        }
        let nack = QueueVerdict.nack(delayMs: Self.slowMs, reason: nil)
        append(1, nack)
        append(lagMin + 1, nil)
        guard drain(plan, but: 1, "laggards") else { return }
        // In a smaller window the message is on a shelf before it lags.
        if plan.policy.windowMax >= 8, !cluster.run(forMs: 20_000, until: { queues.freedEnd == queues.log.end }) {
            return fail("laggards", "a delayed message keeps the log from offset \(queues.freedEnd) on")
        }
        append(4, nack)
        append(1, nil)
        if drain(plan, but: 5, "laggards") { checkPurge(plan) }
    }

    /// The queue has messages in flight, delayed and perhaps shelved. The second purge is one that was long on its way.
    func checkPurge(_ plan: QueuePlan) {
        // Without the slow message, the log begins at a delayed one.
        let nowMs = cluster.nowMs + VirtualCluster.wallOffsetMs
        if let slow = queues.latest.state.messagesInFlight(queues.policy, nowMs: nowMs).first,
            let delivery = queues.history.deliveries.last(where: { $0.id.offset == slow.offset })
        {
            _ = isStale(.ack, delivery.id, through: 0, plan)
        }
        guard holdNewMessage(plan) != nil else { return }
        let end = queues.log.end
        queues.purgedEnd = end
        for _ in 0..<2 {
            let before = queues.latest.state
            handle(.purge(nextQueueRequest(), ends: [end]), at: addGateway(plan), plan)
            if cluster.run(forMs: schedulerPatienceMs, until: { queues.latest.state.next < before.next }) {
                return fail("purges", "the queue moves back to settled messages")
            }
            guard drain(plan, but: 0, "purges") else { return }
            queues.log.append(key: nil)
            guard drain(plan, but: 0, "purges") else { return }
        }
        if let offset = queues.history.unhandled(before: queues.log.end).first(where: { $0 >= end }) {
            fail("purges", "offset \(offset) is dropped, though it came after the purge")
        }
    }

    /// A worker acknowledges a message that has missed two deadlines since, and is with another worker.
    func checkLateAck(_ plan: QueuePlan) {
        guard let first = holdNewMessage(plan) else { return }
        var latest = first
        for _ in 0..<2 {
            queues.verdicts[first.offset] = .extend(ackWaitMs: Self.slowMs)
            _ = isStale(.extend(ackWaitMs: plan.ackWaitMs), latest, through: 0, plan)
            guard let next = awaitExtension(of: first.offset, after: latest) else { return }
            latest = next
        }
        guard let isRefused = isStale(.ack, first, through: 0, plan) else { return }
        if isRefused == (plan.policy.ownsTopic && !plan.policy.isOrdered) {
            fail("late acks", "the receipt of an earlier delivery is \(isRefused ? "stale" : "accepted")")
        }
        _ = isStale(.ack, latest, through: 0, plan)
    }

    /// A message returns through a gateway at which no worker waits, when the others expect it only in an hour.
    func checkWakeByNack(_ plan: QueuePlan) {
        guard let delivery = holdNewMessage(plan) else { return }
        _ = cluster.run(forMs: 2 * plan.ackWaitMs) { false }
        guard isStale(.nack(delayMs: 0, reason: nil), delivery, through: addGateway(plan), plan) == false else {
            return
        }
        if !cluster.run(forMs: 20_000, until: { queues.history.deliveries.last?.id != delivery }) {
            fail("wake-ups", "no waiting worker gets a message that another gateway has returned")
        }
    }

    /// Workers do not use it.
    func addGateway(_ plan: QueuePlan) -> Int {
        queues.gateways.append(SimulatedGateway(skewMs: 0, scheduler: newScheduler(plan)))
        return queues.gateways.count - 1
    }

    /// Returns nil if the worker was too slow to extend the message.
    private func holdNewMessage(_ plan: QueuePlan) -> QueueDelivery? {
        queues.verdicts[queues.log.end] = .extend(ackWaitMs: Self.slowMs)
        queues.log.append(key: nil)
        return awaitExtension(of: queues.log.end - 1, after: nil)
    }

    private func awaitExtension(of offset: Offset, after earlier: QueueDelivery?) -> QueueDelivery? {
        let isExtended = cluster.run(forMs: 5_000) {
            guard let last = queues.history.settlements.last, case .extend = last.verdict else { return false }
            return last.id.offset == offset && last.id != earlier && last.answer?.isStale == false
        }
        return isExtended ? queues.history.settlements.last?.id : nil
    }

    /// Returns nil if the settlement fails.
    func isStale(_ verdict: QueueVerdict, _ delivery: QueueDelivery, through gateway: Int, _ plan: QueuePlan)
        -> Bool?
    {
        let place = queues.history.settlements.count
        send(verdict, delivery, through: gateway, plan)
        _ = cluster.run(forMs: 5_000) { queues.history.settlements[place].answer != nil }
        return queues.history.settlements[place].answer?.isStale
    }
}
