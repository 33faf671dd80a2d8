import NodeCore
import QueueCore
import Wire

/// The producer, the workers and the operator of a queue, and the checks of its progress.
extension Simulator {
    static let slowMs: UInt64 = 3_600_000

    func startQueues() {
        guard let plan = scenario.queues else { return }
        queues.dice = Dice(seed: scenario.seed, Scenario.queueDice, 1)
        queues.endsMs = cluster.nowMs + plan.spanMs
        queues.policy = plan.policy
        let half = Int64(scenario.limits.clockDriftMaxMs) / 2
        for _ in 0..<plan.gateways {
            let skewMs = scenario.kinds.contains(.skew) ? queues.dice.pick(-half...half) : 0
            queues.gateways.append(SimulatedGateway(skewMs: skewMs, scheduler: newScheduler(plan)))
        }
        queues.held = Array(repeating: [], count: plan.workers)
        for worker in 0..<plan.workers { soon(.work(worker: worker), plan) }
        soon(.produce, plan)
    }

    var queuesAreDone: Bool { scenario.queues == nil || cluster.nowMs >= queues.endsMs }

    func soon(_ step: QueueStep, _ plan: QueuePlan) {
        self.plan(.queue(step), inMs: queues.dice.pick(1...plan.pauseMaxMs))
    }

    func moment() -> QueueHistory.Moment { .init(stamp: stamp(), ms: cluster.nowMs) }

    func go(_ step: QueueStep) {
        guard let plan = scenario.queues, !queues.isOver else { return }
        switch step {
        case .produce: produce(plan)
        case .redrive(let offset, let repeats): startRedrive(of: offset, repeats: repeats, plan)
        case .work(let worker): if !queues.areWorkersStopped { work(worker, plan) }
        case .gateway(let index, let run, let step): if queues.gateways[index].run == run { go(step, at: index, plan) }
        case .giveUp(let request): concludeCall(request, nil)
        }
    }

    // MARK: The log

    private func produce(_ plan: QueuePlan) {
        queues.policy.isPaused = false
        guard isStormy, queues.log.end < plan.recordsMax else { return }
        queues.policy.isPaused = queues.dice.chance(0.05)
        for _ in 0..<queues.dice.pick(1...4) {
            let key = queues.dice.pick(0...plan.keys)
            queues.log.append(key: key == 0 ? nil : [UInt8(key)])
        }
        let log = queues.log
        if plan.cleanup == .retention, queues.dice.chance(0.15) {
            statistics.add(.faults, "logs of queues cut by retention")
            queues.log.retain(from: queues.dice.pick(log.firstOffset...log.end), at: stamp())
        } else if plan.cleanup == .compaction {
            for _ in 0..<3 { queues.log.compact(queues.dice.pick(0...log.end - 1), at: stamp()) }
        }
        soon(.produce, plan)
    }

    // MARK: Workers

    /// A worker settles what it holds, or asks for more, through any gateway. Without faults it waits so long that a lost wake-up
    /// stops the queue.
    private func work(_ worker: Int, _ plan: QueuePlan) {
        defer { soon(.work(worker: worker), plan) }
        let gateway = queues.dice.pick(0...plan.gateways - 1)
        let held = exchange(&queues.held[worker], with: [])
        for delivery in held {
            if isStormy, queues.dice.chance(plan.mishaps) {
                misbehave(worker, delivery, gateway, plan)
            } else {
                send(queues.verdicts.removeValue(forKey: delivery.offset) ?? .ack, delivery, through: gateway, plan)
            }
        }
        for (index, other) in queues.gateways.enumerated() {
            guard let number = other.receives.first(where: { $0.value == worker })?.key else { continue }
            if isStormy, queues.dice.chance(0.03) { handle(.cancel(number), at: index, plan) }
            return
        }
        let waitMs: UInt64 = isStormy ? [0, 100, 600, 2_000][queues.dice.pick(0...3)] : Self.slowMs
        let number = nextQueueRequest()
        queues.gateways[gateway].receives[number] = worker
        if isStormy {
            self.plan(.queue(step(.expect(receive: number), of: gateway)), inMs: waitMs + schedulerPatienceMs + 1)
        }
        // The final checks count the messages that wait behind others of their keys.
        let perKeyMax = isStormy && plan.perKeyMax > 1 ? queues.dice.pick(1...plan.perKeyMax) : 1
        handle(
            .receive(
                number, max: queues.dice.pick(1...plan.batchMax), waitMs: waitMs, ackWaitMs: nil,
                batching: plan.batching(perKeyMax: perKeyMax)),
            at: gateway,
            plan)
    }

    private func misbehave(_ worker: Int, _ delivery: QueueDelivery, _ gateway: Int, _ plan: QueuePlan) {
        let extend = QueueVerdict.extend(ackWaitMs: plan.ackWaitMs * queues.dice.pick(1...2))
        let nack = QueueVerdict.nack(delayMs: queues.dice.chance(0.5) ? nil : queues.dice.pick(0...800), reason: "nack")
        let anyVerdict = [.ack, nack, extend, .reject(reason: "late")][queues.dice.pick(0...3)]
        switch queues.dice.pick(0...9) {
        case 0...2:
            send(nack, delivery, through: gateway, plan)
            // Some workers finish a job after its nack.
            guard queues.dice.chance(0.2) else { return }
        case 3: return send(.reject(reason: "reject"), delivery, through: gateway, plan)
        case 4: return send(.release, delivery, through: gateway, plan)
        case 5, 6: return statistics.add(.faults, "messages abandoned")
        case 7: send(extend, delivery, through: gateway, plan)
        case 8:
            send(
                anyVerdict, QueueDelivery(offset: delivery.offset, token: queues.dice.pick(0...2)), through: gateway,
                plan)
        default:
            // A worker that stood still comes back with an old receipt.
            let old = queues.history.deliveries[queues.dice.pick(0...queues.history.deliveries.count - 1)]
            send(anyVerdict, old.id, through: gateway, plan)
        }
        queues.held[worker].append(delivery)
    }

    func send(_ verdict: QueueVerdict, _ delivery: QueueDelivery, through gateway: Int, _ plan: QueuePlan) {
        let number = nextQueueRequest()
        queues.gateways[gateway].settlements[number] = (queues.history.settlements.count, nil)
        queues.history.settlements.append(.init(id: delivery, verdict: verdict, sent: stamp()))
        handle(.settle(number, [(UInt32(0), delivery)], verdict), at: gateway, plan)
    }

    // MARK: In the end

    /// With all faults over the queue drains, also past slow and delayed messages, and has kept its promises.
    func finalQueues() {
        guard let plan = scenario.queues else { return }
        let end = queues.log.end
        if drain(plan, but: 0, "liveness") { checkProgress(plan) }
        if failures.isEmpty { checkPurge(plan) }
        if failures.isEmpty, queues.latest.state.settledEnd == queues.log.end { checkLaggard(plan) }
        if failures.isEmpty { checkLateAck(plan) }
        if failures.isEmpty { checkWakeByNack(plan) }
        if failures.isEmpty { checkSingleWorker(plan) }
        queues.isOver = true
        statistics.add(.checked, "queues")
        let skewMs = scenario.limits.clockDriftMaxMs
        for failure in queues.history.failures(plan, log: queues.log, skewMs: skewMs, limitedEnd: end) {
            fail(failure.check, failure.detail)
        }
        if failures.isEmpty { checkNothingVanished(plan, before: end + 1) }
        comeToRest()
    }

    private func checkProgress(_ plan: QueuePlan) {
        (queues.policy.attemptsMax, queues.policy.runMsMax) = (.max, nil)
        _ = cluster.run(forMs: 2 * QueueTuning.verifyMs) { false }
        for index in queues.gateways.indices {
            handle(.configure(queueDefinition(plan), partitions: 1), at: index, plan)
        }
        func append(key: UInt8, _ verdict: QueueVerdict? = nil) {
            queues.verdicts[queues.log.end] = verdict
            queues.log.append(key: [key])
        }
        append(key: 1, .nack(delayMs: 1_500, reason: nil))
        let delayedOffset = queues.log.end - 1
        if plan.cleanup == .retention,
            cluster.run(forMs: 2_000, until: { queues.history.delayed.contains(delayedOffset) })
        {
            queues.log.retain(from: queues.log.end, at: stamp())
            for index in queues.gateways.indices { restartGateway(index, plan) }
        }
        guard drain(plan, but: 0, "wake-ups"), plan.cleanup != .retention || checkFullDisks(plan) else { return }
        let slowOffset = queues.log.end
        append(key: .max, .extend(ackWaitMs: Self.slowMs))
        // More than a small window holds. In an ordered queue each also blocks a later record.
        let delayed = UInt8(100)...113
        for key in delayed { append(key: key, .nack(delayMs: Self.slowMs, reason: nil)) }
        for key in Array(delayed) + Array(1...10) { append(key: key) }
        let unsettled = UInt64(1 + delayed.count * (plan.policy.isOrdered ? 2 : 1))
        guard drain(plan, but: unsettled, "progress") else { return }
        append(key: 1)
        guard drain(plan, but: unsettled, "progress"),
            let nacked = queues.history.deliveries.last(where: { $0.id.offset == slowOffset + 1 })
        else { return }
        // The message may be on a shelf by now. Its late ack must then be stale.
        let place = queues.history.settlements.count
        send(.ack, nacked.id, through: 0, plan)
        _ = cluster.run(forMs: 5_000) { queues.history.settlements[place].answer != nil }
        if queues.history.settlements[place].answer?.isStale == false {
            _ = drain(plan, but: unsettled - 1, "acknowledgements")
        }
    }

    /// A nack that gets no copy changes nothing, and a reject that gets no letter outlasts the retention.
    private func checkFullDisks(_ plan: QueuePlan) -> Bool {
        queues.refuses.copies = true
        queues.verdicts[queues.log.end] = .nack(delayMs: Self.slowMs, reason: nil)
        queues.log.append(key: nil)
        guard drain(plan, but: 0, "refusals") else { return false }

        let offset = queues.log.end
        queues.refuses = (letters: true, copies: false)
        queues.verdicts[offset] = .reject(reason: "full")
        queues.log.append(key: nil)
        let isRejected = cluster.run(forMs: 5_000) {
            queues.history.settlements.last.map {
                $0.id.offset == offset && $0.verdict != .ack && $0.answer?.isStale == false
            } == true
        }
        if isRejected { queues.log.retain(from: queues.log.end, at: stamp()) }
        queues.refuses.letters = false
        if drain(plan, but: 0, "liveness"), isRejected, queues.history.letters[offset] == nil {
            fail("dead letters", "offset \(offset) is lost to retention after its reject")
        }
        return failures.isEmpty
    }

    private func backlog(_ plan: QueuePlan) -> QueueBacklog {
        QueueBacklog(
            queues.latest.state, plan.policy, log: queues.log.firstOffset..<queues.log.end,
            nowMs: cluster.nowMs + VirtualCluster.wallOffsetMs)
    }

    func drain(_ plan: QueuePlan, but unsettled: UInt64, _ check: String) -> Bool {
        let perMessageMs = 4 * plan.pauseMaxMs + scenario.limits.operationTimeoutMs / 4
        let withinMs =
            5_000 + 4 * (plan.ackWaitMs + plan.patienceMs) + (backlog(plan).ready + backlog(plan).delayed + 10)
            * perMessageMs
        let isDrained = cluster.run(forMs: withinMs) {
            let backlog = backlog(plan)
            return !failures.isEmpty || queues.latest.state.next == queues.log.end && backlog.unsettled <= unsettled
        }
        if !isDrained { fail(check, "the queue still has \(backlog(plan)) after \(withinMs) ms without faults") }
        return failures.isEmpty
    }

    private func checkNothingVanished(_ plan: QueuePlan, before end: Offset) {
        let log = queues.log
        let unhandled = queues.history.unhandled(before: end)
        if let offset = unhandled.first(where: { log.removed[$0] == nil }) {
            fail("lost messages", "offset \(offset) is settled without an ack or a dead letter")
        }
        if let offset = unhandled.first(where: queues.history.delayed.contains) {
            fail("delays", "offset \(offset) is lost to retention after a nack")
        }
        let (lost, removed) = (backlog(plan).lost, UInt64(unhandled.count { $0 < log.firstOffset }))
        statistics.add(.outcomes, "messages lost to retention", Int(lost))
        if !(removed...log.firstOffset).contains(lost) {
            fail("retention", "\(lost) records are counted as lost, expected \(removed) to \(log.firstOffset)")
        }
    }
}
