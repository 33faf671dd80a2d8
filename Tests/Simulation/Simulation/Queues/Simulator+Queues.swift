import NodeCore
import QueueCore
import Wire

/// The gateways and workers of a queue. The decisions are `QueueRegister`'s, and the register is the cluster's.
extension Simulator {
    private static let slowMs: UInt64 = 3_600_000

    func startQueues() {
        guard let plan = scenario.queues else { return }
        queues.dice = Dice(seed: scenario.seed, Scenario.queueDice, 1)
        queues.endsMs = cluster.nowMs + plan.spanMs
        let half = Int64(scenario.limits.clockDriftMaxMs) / 2
        for _ in 0..<plan.gateways {
            let skewMs = scenario.kinds.contains(.skew) ? queues.dice.pick(-half...half) : 0
            queues.gateways.append(SimulatedGateway(skewMs: skewMs))
        }
        queues.held = Array(repeating: [], count: plan.workers)
        for worker in 0..<plan.workers { soon(.work(worker: worker), plan) }
        soon(.produce, plan)
    }

    var queuesAreDone: Bool { scenario.queues == nil || cluster.nowMs >= queues.endsMs }

    private func soon(_ step: QueueStep, _ plan: QueuePlan) {
        self.plan(.queue(step), inMs: queues.dice.pick(1...plan.pauseMaxMs))
    }

    private func moment() -> QueueHistory.Moment { .init(stamp: stamp(), ms: cluster.nowMs) }

    func go(_ step: QueueStep) {
        guard let plan = scenario.queues, !queues.isOver else { return }
        switch step {
        case .produce: produce(plan)
        case .work(let worker): work(worker, plan)
        case .fetch(let gateway, let run, let offset): if survives(gateway, run, plan) { fetch(gateway, offset, plan) }
        case .publish(let gateway, let run, let letter):
            if survives(gateway, run, plan) { publish(letter, gateway, plan) }
        case .giveUp(let request): conclude(request, nil)
        }
    }

    // MARK: The log

    private func produce(_ plan: QueuePlan) {
        guard isStormy, queues.log.end < plan.recordsMax else { return }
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

    private func fetch(_ gateway: Int, _ offset: Offset, _ plan: QueuePlan) {
        let log = queues.log
        queues.gateways[gateway].isFetching = false
        queues.gateways[gateway].records.observe(firstOffset: log.firstOffset, highWatermark: log.end)
        guard offset >= log.firstOffset else { return }
        let range = offset..<min(log.end, offset + queues.dice.pick(1...20))
        queues.gateways[gateway].records.insert(log.items(in: range), covering: range, bytesMax: plan.cacheBytesMax)
    }

    private func publish(_ letter: QueueLetter, _ gateway: Int, _ plan: QueuePlan) {
        let offset = letter.delivery.offset
        let isGone = queues.log.removed[offset] != nil
        if isGone {
            queues.gateways[gateway].records.observe(firstOffset: queues.log.firstOffset, highWatermark: queues.log.end)
        } else if let first = queues.history.letters[offset]?.letter {
            if first != letter { fail("dead letters", "offset \(offset) has two letters: \(first) and \(letter)") }
        } else {
            statistics.add(.outcomes, "dead letters")
            queues.history.letters[offset] = (letter, stamp())
        }
        let command = QueueCommand(isGone ? .recordGone : .letterPublished, [letter.delivery])
        queues.gateways[gateway].commands.append((command, nil))
        startRound(gateway, plan)
    }

    // MARK: Workers

    /// A worker settles what it holds, or asks for more, through any gateway. It does not wait for answers.
    private func work(_ worker: Int, _ plan: QueuePlan) {
        defer { soon(.work(worker: worker), plan) }
        let gateway = queues.dice.pick(0...plan.gateways - 1)
        let held = queues.held[worker]
        queues.held[worker] = []
        if held.isEmpty, !queues.gateways[gateway].receivers.contains(worker) {
            queues.gateways[gateway].receivers.append(worker)
        }
        for delivery in held {
            if delivery.offset == queues.slowOffset {
                send(.extend(ackWaitMs: Self.slowMs), delivery, through: gateway)
            } else if isStormy, queues.dice.chance(plan.mishaps) {
                misbehave(worker, delivery, gateway, plan)
            } else {
                send(.ack, delivery, through: gateway)
            }
        }
        startRound(gateway, plan)
    }

    private func misbehave(_ worker: Int, _ delivery: QueueDelivery, _ gateway: Int, _ plan: QueuePlan) {
        let extend = QueueVerdict.extend(ackWaitMs: plan.ackWaitMs)
        let nack = QueueVerdict.nack(delayMs: queues.dice.chance(0.5) ? nil : queues.dice.pick(0...200), reason: "nack")
        let anyVerdict = [.ack, nack, extend, .reject(reason: "late")][queues.dice.pick(0...3)]
        switch queues.dice.pick(0...9) {
        case 0...2: return send(nack, delivery, through: gateway)
        case 3: return send(.reject(reason: "reject"), delivery, through: gateway)
        case 4: return send(.release, delivery, through: gateway)
        case 5, 6: return statistics.add(.faults, "messages abandoned")
        case 7: send(extend, delivery, through: gateway)
        case 8:
            send(anyVerdict, QueueDelivery(offset: delivery.offset, token: queues.dice.pick(0...2)), through: gateway)
        default:
            // A worker that stood still comes back with an old receipt.
            let old = queues.history.deliveries[queues.dice.pick(0...queues.history.deliveries.count - 1)]
            send(anyVerdict, old.id, through: gateway)
        }
        queues.held[worker].append(delivery)
    }

    private func send(_ verdict: QueueVerdict, _ delivery: QueueDelivery, through gateway: Int) {
        queues.gateways[gateway].commands.append((QueueCommand(verdict, [delivery]), queues.history.settlements.count))
        queues.history.settlements.append(.init(id: delivery, verdict: verdict, sent: stamp()))
    }

    // MARK: Gateways

    /// Returns whether a gateway's run goes on, and crashes it by chance. What it has sent may still be applied.
    private func survives(_ index: Int, _ run: Int, _ plan: QueuePlan) -> Bool {
        let gateway = queues.gateways[index]
        guard gateway.run == run else { return false }
        guard isStormy, queues.dice.chance(plan.crashes) else { return true }
        statistics.add(.faults, "gateways crashed")
        queues.gateways[index] = SimulatedGateway(skewMs: gateway.skewMs, run: run + 1)
        return false
    }

    private func startRound(_ index: Int, _ plan: QueuePlan) {
        let gateway = queues.gateways[index]
        guard gateway.flight == nil else { return }
        let wallMs = UInt64(Int64(cluster.nowMs + VirtualCluster.wallOffsetMs) + gateway.skewMs)
        let claims = gateway.receivers.map { worker in
            let claim = QueueClaim(
                token: queues.dice.pick(3...UInt64.max), count: queues.dice.pick(1...plan.batchMax), bytes: 1 << 20,
                ackWaitMs: plan.ackWaitMs)
            return (worker: worker, claim: claim)
        }
        let round = gateway.register.plan(
            gateway.commands.map(\.command), claims.map(\.claim), records: gateway.records, policy: plan.policy,
            nowMs: wallMs)
        if let missing = round.deal.missing, !gateway.isFetching {
            queues.gateways[index].isFetching = true
            soon(.fetch(gateway: index, run: gateway.run, from: missing), plan)
        }
        // Receivers that get nothing make a gateway read the register, in place of its watch.
        guard let request = round.request ?? (claims.isEmpty ? nil : .read) else { return }
        queues.requests += 1
        queues.gateways[index].commands = []
        queues.gateways[index].receivers = []
        queues.gateways[index].flight = .init(
            request: queues.requests, round: round, commands: gateway.commands, claims: claims, planned: moment())
        send(request, stampMs: wallMs, plan)
    }

    private func send(_ request: QueueRound.Request, stampMs: UInt64, _ plan: QueuePlan) {
        let patienceMs = isStormy ? plan.patienceMs : scenario.limits.operationTimeoutMs * 2
        self.plan(.queue(.giveUp(request: queues.requests)), inMs: patienceMs)
        let up = cluster.virtualNodes.indices.filter { cluster.virtualNodes[$0].isUp }
        guard !up.isEmpty else { return }
        // Without faults a client finds the key's one coordinator.
        let node = isStormy ? up[queues.dice.pick(0...up.count - 1)] : up[0]
        var message = Message.readRequest(ReadRequest(key: QueueClients.key, consistency: .quorum))
        if case .write(let value, let condition) = request {
            let change = RegisterChange.put(value: value, ttlMs: nil, condition: condition)
            message = .writeRequest(WriteRequest(key: QueueClients.key, consistency: .serial, change: change))
        }
        cluster.request(
            QueueClients.numbers.lowerBound + queues.requests, to: node, message, stampMs: stampMs,
            epoch: cluster.virtualNodes[node].node?.ring?.epoch ?? .none)
    }

    func queueAnswered(_ answer: VirtualCluster.Answer) {
        conclude(answer.client - QueueClients.numbers.lowerBound, answer.message)
    }

    /// Ends a round with its answer, or with nil when its gateway has waited long enough.
    private func conclude(_ request: Int, _ message: Message?) {
        guard let plan = scenario.queues, !queues.isOver,
            let index = queues.gateways.firstIndex(where: { $0.flight?.request == request }),
            let flight = queues.gateways[index].flight, survives(index, queues.gateways[index].run, plan)
        else { return }
        queues.gateways[index].flight = nil
        let outcome: QueueRegister.Outcome? =
            switch message {
            case .readAnswer(let answer)?: .found(answer.cell)
            case .writeAnswer(let answer)?: answer.applied ? .applied(answer.version) : .found(answer.current)
            case .error(let error)? where error.code != .outcomeUnknown: nil
            default: .unknown
            }
        var conclusion = QueueRegister.Conclusion.void
        do throws(WireError) {
            if let outcome { conclusion = try queues.gateways[index].register.conclude(flight.round, outcome) }
        } catch { return fail("answers", "the register of a queue cannot be read: \(error)") }
        let register = queues.gateways[index].register
        if let version = register.version, version > queues.latest.version { queues.latest = (register.state, version) }
        if case .unknown? = outcome { statistics.add(.outcomes, "rounds of queues in doubt") }
        switch conclusion {
        case .confirmed: confirm(flight, index, plan)
        case .void: queues.gateways[index].commands.insert(contentsOf: flight.commands, at: 0)
        case .deleted: return fail("answers", "the register of a queue has vanished")
        }
        // After a failure the next step of a worker retries, so that the gateway pauses.
        if outcome != nil { startRound(index, plan) }
    }

    private func confirm(_ flight: SimulatedGateway.Flight, _ index: Int, _ plan: QueuePlan) {
        let round = flight.round
        let isWrite = round.request != nil && round.request != .read
        let effective = isWrite ? flight.planned : moment()
        for (command, result) in zip(flight.commands, round.results) {
            guard let settlement = command.settlement else { continue }
            queues.history.settlements[settlement].answer = (!result.stale.isEmpty, effective)
            statistics.add(.outcomes, result.stale.isEmpty ? "receipts accepted" : "receipts stale")
        }
        for ((worker, claim), handouts) in zip(flight.claims, round.deal.handouts) {
            for handout in handouts {
                let id = QueueDelivery(offset: handout.offset, token: claim.token)
                if handout.record.timestampMs != id.offset {
                    fail("answers", "offset \(id.offset) has another's record")
                }
                statistics.add(.operations, "messages delivered")
                queues.history.deliveries.append(.init(id: id, attempt: handout.attempt, planned: flight.planned))
                queues.held[worker].append(id)
            }
        }
        for letter in round.results.flatMap(\.letters) + round.deal.letters {
            soon(.publish(gateway: index, run: queues.gateways[index].run, letter), plan)
        }
        queues.gateways[index].records.dropSettled(in: round.state)
        guard isWrite else { return }
        if round.state.dead > queues.history.letters.count {
            fail("dead letters", "\(round.state.dead) are settled, and \(queues.history.letters.count) are published")
        }
        if (try? QueueState(round.state.encoded)) != round.state {
            fail("answers", "a state changes when it is stored")
        }
        changeAnswered()
    }

    // MARK: In the end

    /// With all faults over the queue drains, also past a message that its worker never finishes, and has kept its promises.
    func finalQueues() {
        guard let plan = scenario.queues else { return }
        if drain(plan, but: 0, "liveness") {
            queues.slowOffset = queues.log.end
            queues.log.append(key: [UInt8.max])
            for key in 1...UInt8(10) { queues.log.append(key: [key]) }
            // One after the other, so that they do not leave in the slow message's batch.
            if drain(plan, but: 1, "progress") {
                queues.log.append(key: [1])
                _ = drain(plan, but: 1, "progress")
            }
        }
        queues.isOver = true
        statistics.add(.checked, "queues")
        let skewMs = scenario.limits.clockDriftMaxMs
        for failure in queues.history.failures(plan, log: queues.log, skewMs: skewMs) {
            fail(failure.check, failure.detail)
        }
        if failures.isEmpty { checkNothingVanished(plan) }
        comeToRest()
    }

    private func backlog(_ plan: QueuePlan) -> QueueBacklog {
        QueueBacklog(
            queues.latest.state, plan.policy, log: queues.log.firstOffset..<queues.log.end,
            nowMs: cluster.nowMs + VirtualCluster.wallOffsetMs)
    }

    private func drain(_ plan: QueuePlan, but inFlight: UInt64, _ check: String) -> Bool {
        let perMessageMs = 4 * plan.pauseMaxMs + scenario.limits.operationTimeoutMs / 4
        let withinMs = 5_000 + 4 * (plan.ackWaitMs + plan.patienceMs) + (backlog(plan).ready + 10) * perMessageMs
        let isDrained = cluster.run(forMs: withinMs) {
            let backlog = backlog(plan)
            return !failures.isEmpty || backlog.ready == 0 && backlog.delayed == 0 && backlog.inFlight <= inFlight
        }
        if !isDrained { fail(check, "the queue still has \(backlog(plan)) after \(withinMs) ms without faults") }
        return failures.isEmpty
    }

    private func checkNothingVanished(_ plan: QueuePlan) {
        let log = queues.log
        let unhandled = queues.history.unhandled(before: queues.slowOffset ?? log.end)
        if let offset = unhandled.first(where: { log.removed[$0] == nil }) {
            fail("lost messages", "offset \(offset) is settled without an ack or a dead letter")
        }
        let (lost, removed) = (backlog(plan).lost, UInt64(unhandled.count { $0 < log.firstOffset }))
        statistics.add(.outcomes, "messages lost to retention", Int(lost))
        if !(removed...log.firstOffset).contains(lost) {
            fail("retention", "\(lost) records are counted as lost, expected \(removed) to \(log.firstOffset)")
        }
    }
}
