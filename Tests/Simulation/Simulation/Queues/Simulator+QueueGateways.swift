import NodeCore
import QueueCore
import Wire

/// The gateways of a queue. The decisions are `QueueScheduler`'s, and the register is the cluster's.
extension Simulator {
    private struct Refusal: Error {}

    var schedulerPatienceMs: UInt64 { scenario.limits.operationTimeoutMs }

    func queueDefinition(_ plan: QueuePlan) -> QueueDefinition {
        .init(
            id: 1, topic: "t", topicID: nil, deadLetterTopic: "d", ackWaitMs: plan.ackWaitMs, policy: queues.policy,
            starts: [])
    }

    func newScheduler(_ plan: QueuePlan) -> QueueScheduler {
        var tuning = QueueTuning(patienceMs: schedulerPatienceMs)
        tuning.cacheBytesMax = plan.cacheBytesMax
        return QueueScheduler(
            queueDefinition(plan), partitions: 1, tuning: tuning, seed: queues.dice.pick(0...UInt64.max),
            at: time(skewMs: 0))
    }

    func nextQueueRequest() -> UInt64 {
        queues.requests += 1
        return UInt64(queues.requests)
    }

    func step(_ step: QueueStep.OfGateway, of index: Int) -> QueueStep {
        .gateway(index, run: queues.gateways[index].run, step)
    }

    private func time(skewMs: Int64) -> QueueTime {
        QueueTime(
            localMs: cluster.nowMs, clusterMs: UInt64(Int64(cluster.nowMs + VirtualCluster.wallOffsetMs) + skewMs))
    }

    /// Crashes a gateway by chance. What it has sent may still be applied.
    private func survives(_ index: Int, _ plan: QueuePlan) -> Bool {
        guard isStormy, queues.dice.chance(plan.crashes / 2) else { return true }
        statistics.add(.faults, "gateways crashed")
        restartGateway(index, plan)
        return false
    }

    func restartGateway(_ index: Int, _ plan: QueuePlan) {
        let (old, scheduler) = (queues.gateways[index], newScheduler(plan))
        queues.gateways[index] = SimulatedGateway(skewMs: old.skewMs, run: old.run + 1, scheduler: scheduler)
    }

    func go(_ step: QueueStep.OfGateway, at index: Int, _ plan: QueuePlan) {
        switch step {
        case .serve(let request):
            guard let response = serve(request, plan), survives(index, plan) else {
                return
            }
            handle(.response(partition: 0, response), at: index, plan)
        case .tick(let atMs):
            guard queues.gateways[index].timerMs == atMs else { return }
            queues.gateways[index].timerMs = nil
            handle(.tick, at: index, plan)
        case .verify:
            handle(.configure(queueDefinition(plan), partitions: 1), at: index, plan)
            handle(.verified, at: index, plan)
        case .watch:
            guard let signalled = queues.gateways[index].signalled else { return }
            call(.watch, .read, at: index, plan)
            queues.gateways[index].signalled = (queues.log.end, signalled.version)
            if signalled.end != queues.log.end {
                handle(.signal(partition: 0, .highWatermark(queues.log.end)), at: index, plan)
            }
            if queues.gateways[index].scheduler.definition != queueDefinition(plan) {
                handle(.configure(queueDefinition(plan), partitions: 1), at: index, plan)
            }
        case .expect(let number):
            if queues.gateways[index].receives[number] != nil { fail("deadlines", "a receive is not answered in time") }
        }
    }

    func startRedrive(of offset: Offset, repeats: Int, _ plan: QueuePlan) {
        guard isStormy else { return }
        call(.readLetters(redriving: offset), .read, at: queues.dice.pick(0...plan.gateways - 1), plan)
        if repeats > 0 { self.plan(.queue(.redrive(offset, repeats: repeats - 1)), inMs: queues.dice.pick(1...1_000)) }
    }

    private func redrive(_ offset: Offset, letters cell: Cell?, at index: Int, _ plan: QueuePlan) {
        var closed = cell?.value(atMs: 0).flatMap { try? ClosedLetters($0) } ?? ClosedLetters()
        guard isStormy, closed.firstOpen(from: offset, in: 0) == offset else { return }
        closed.close(offset..<offset + 1, in: 0)
        let (number, record) = (nextQueueRequest(), queues.log.record(at: offset))
        let expiryMs = plan.policy.copyExpiryMs(dueMs: time(skewMs: 0).clusterMs)
        queues.attachments[.copy(offset: offset, expiryMs: expiryMs)] = QueueCopy.encode(record)
        if queues.history.redrives[offset] == nil { queues.history.redrives[offset] = (stamp(), false) }
        queues.gateways[index].redrives[number] = offset
        let message = QueueRedrive(offset: offset, key: record.key, copyExpiryMs: expiryMs)
        handle(
            .redrive(number, partition: 0, [message], closing: LetterClosure(closed, replacing: cell?.version)),
            at: index, plan)
    }

    func handle(_ input: QueueScheduler.Input, at index: Int, _ plan: QueuePlan) {
        let now = time(skewMs: queues.gateways[index].skewMs)
        for output in queues.gateways[index].scheduler.handle(input, at: now) {
            switch output {
            case .received(let number, let result):
                deliver(((try? result.get()) ?? []).flatMap(\.handouts), number, at: index, plan)
            case .settled(let number, let result): recordSettlement(number, stale: try? result.get(), at: index, plan)
            case .request(_, .round(let request)): startRound(request, at: index, plan)
            case .request(_, .readState): call(.readState, .read, at: index, plan)
            case .request(_, let request): soon(step(.serve(request), of: index), plan)
            case .verify: soon(step(.verify, of: index), plan)
            case .follow(let isNeeded):
                queues.gateways[index].signalled = isNeeded ? (0, .zero) : nil
                soon(step(.watch, of: index), plan)
            case .wake(let atMs):
                guard atMs > cluster.nowMs || queues.gateways[index].timerMs != nil else {
                    return fail("wake-ups", "a scheduler asks for ticks without a pause")
                }
                queues.gateways[index].timerMs = atMs
                self.plan(.queue(step(.tick(atMs: atMs), of: index)), inMs: atMs - min(atMs, cluster.nowMs))
            case .closed:
                if case .response(_, .round) = input { fail("answers", "the register of a queue has vanished") }
                return restartGateway(index, plan)
            }
        }
    }

    // MARK: Answers to workers

    private func deliver(_ handouts: [QueueHandout], _ number: UInt64, at index: Int, _ plan: QueuePlan) {
        guard let worker = queues.gateways[index].receives.removeValue(forKey: number) else {
            return fail("answers", "a receive is answered twice")
        }
        for handout in handouts {
            let id = handout.delivery
            guard handout.record == queues.log.record(at: id.offset), let planned = queues.leases[id] else {
                return fail("answers", "offset \(id.offset) has another's record, or no lease")
            }
            if !plan.isolatesSuspects, QueueToken.isAlone(id.token) {
                fail("batches", "offset \(id.offset) goes alone to a receiver of whole batches")
            }
            statistics.add(.operations, "messages delivered")
            queues.history.deliveries.append(
                .init(id: id, attempt: handout.attempt, planned: planned, receive: number, batch: handouts.count))
            queues.held[worker].append(id)
        }
    }

    private func recordSettlement(_ number: UInt64, stale: [Int]?, at index: Int, _ plan: QueuePlan) {
        if let offset = queues.gateways[index].redrives.removeValue(forKey: number), stale == [] {
            statistics.add(.outcomes, "messages redriven")
            queues.history.redrives[offset]?.isDone = true
        }
        guard let (place, effective) = queues.gateways[index].settlements.removeValue(forKey: number), let stale else {
            return
        }
        queues.history.settlements[place].answer = (!stale.isEmpty, effective ?? moment())
        statistics.add(.outcomes, stale.isEmpty ? "receipts accepted" : "receipts stale")
        let settlement = queues.history.settlements[place]
        // The message must still be in that delay: one that is dying by now depends on the log again.
        guard case .nack(.some(1...), _) = settlement.verdict, stale.isEmpty, plan.cleanup == .retention,
            queues.log.removed[settlement.id.offset] == nil,
            queues.latest.state.tokenToAcknowledge(settlement.id.offset) == settlement.id.token
        else { return }
        queues.history.delayed.insert(settlement.id.offset)
    }

    // MARK: The log and the attachments

    /// Returns nil if there is no response.
    private func serve(_ request: QueueRequest, _ plan: QueuePlan) -> QueueResponse? {
        let log = queues.log
        func maybe<Value>(_ value: Value) -> Result<Value, QueueFault> {
            isStormy && queues.dice.chance(plan.crashes) ? .failure(.failed(Refusal())) : .success(value)
        }
        switch request {
        case .fetch(let offset, _):
            let all = max(log.firstOffset, queues.freedEnd)..<log.end
            let range = offset..<(all.contains(offset) ? min(log.end, offset + queues.dice.pick(1...20)) : offset)
            return .fetched(maybe(.init(items: log.items(in: range), offsets: range, log: all)))
        case .load(let wanted):
            return .loaded(maybe(wanted.prefix(queues.dice.pick(1...9)).map { ($0, queues.attachments[$0]) }))
        case .chore(let number, .publish, _) where queues.refuses.letters,
            .chore(let number, .copy, _) where queues.refuses.copies:
            return .chore(number: number, .failure(.failed(Refusal())))
        case .chore(let number, let chore, _):
            return .chore(number: number, maybe((perform(chore, plan), log.firstOffset)))
        case .delete(let unused):
            for attachment in unused { queues.attachments[attachment] = nil }
            return nil
        case .round, .readState, .transact: return nil
        }
    }

    private func exists(_ offset: Offset, copyExpiryMs: UInt64) -> Bool {
        queues.log.removed[offset] == nil || queues.attachments[.copy(offset: offset, expiryMs: copyExpiryMs)] != nil
    }

    private func perform(_ chore: QueueChore, _ plan: QueuePlan) -> [QueueCommand] {
        switch chore {
        case .publish(let letters): return letters.map { .settle(publish($0, plan), [$0.delivery]) }
        case .explain: return []
        case .copy(let copies):
            for copy in copies {
                for offset in copy.offsets where exists(offset, copyExpiryMs: copy.previousExpiryMs) {
                    statistics.add(.outcomes, "records copied")
                    queues.attachments[.copy(offset: offset, expiryMs: copy.expiryMs)] = QueueCopy.encode(
                        queues.log.record(at: offset))
                }
            }
            return [.markCopied(copies)]
        case .shelve(let shelving):
            statistics.add(.outcomes, "shelves written")
            queues.attachments[.shelf(id: shelving.id)] = shelving.shelf.encoded
            return [.shelve(shelving)]
        }
    }

    private func publish(_ letter: QueueLetter, _ plan: QueuePlan) -> QueueVerdict {
        let offset = letter.delivery.offset
        guard exists(offset, copyExpiryMs: letter.copyExpiryMs) else {
            return .recordGone(copyExpiryMs: letter.copyExpiryMs)
        }
        queues.history.published.insert(letter.delivery)
        if let first = queues.history.letters[offset]?.letter {
            if first.delivery != letter.delivery || first.reason != letter.reason,
                queues.history.redrives[offset] == nil
            {
                fail("dead letters", "offset \(offset) has two letters: \(first) and \(letter)")
            }
            return .letterPublished
        }
        statistics.add(.outcomes, "dead letters")
        queues.history.letters[offset] = (letter, stamp())
        if isStormy, queues.dice.chance(plan.redrives) {
            soon(.redrive(offset, repeats: 3), plan)
        }
        return .letterPublished
    }

    // MARK: The register

    private func startRound(_ request: QueueRound.Request, at index: Int, _ plan: QueuePlan) {
        let (planned, gateway) = (moment(), queues.gateways[index])
        var written: QueueState?
        let bytes: [UInt8]? =
            switch request {
            case .write(let bytes, _): bytes
            case .redrive(let commit): commit.state
            case .read: nil
            }
        if let bytes {
            guard let state = try? QueueState(bytes), state.encoded == bytes else {
                return fail("answers", "a state changes when it is stored")
            }
            written = state
            for message in state.messagesInFlight(plan.policy, nowMs: time(skewMs: gateway.skewMs).clusterMs) {
                guard let token = state.tokenToAcknowledge(message.offset) else { continue }
                let id = QueueDelivery(offset: message.offset, token: token)
                let lease = queues.leases[id] ?? planned
                queues.leases[id] = lease
                let startMs = lease.ms + VirtualCluster.wallOffsetMs + scenario.limits.clockDriftMaxMs / 2
                if let runMs = queues.policy.runMsMax, message.dueMs > startMs + runMs {
                    fail("longest run", "offset \(id.offset) is extended beyond \(runMs) ms")
                }
            }
        }
        let settlements = gateway.settlements.filter { $0.value.effective == nil }.keys.sorted()
        call(.round(settlements: settlements, planned: planned, written: written), request, at: index, plan)
    }

    private func call(_ call: SimulatedGateway.Call, _ request: QueueRound.Request, at index: Int, _ plan: QueuePlan) {
        let number = Int(nextQueueRequest())
        queues.gateways[index].calls[number] = call
        self.plan(
            .queue(.giveUp(request: number)), inMs: isStormy ? plan.patienceMs : scenario.limits.operationTimeoutMs * 2)
        let up = cluster.virtualNodes.indices.filter { cluster.virtualNodes[$0].isUp }
        guard !up.isEmpty else { return }
        // Without faults a client finds the key's one coordinator.
        let node = isStormy ? up[queues.dice.pick(0...up.count - 1)] : up[0]
        let key = if case .readLetters = call { QueueClients.lettersKey } else { QueueClients.key }
        var message = Message.readRequest(ReadRequest(key: key, consistency: .quorum))
        if case .write(let value, let condition) = request {
            let change = RegisterChange.put(value: value, ttlMs: nil, condition: condition)
            message = .writeRequest(WriteRequest(key: QueueClients.key, consistency: .serial, change: change))
        } else if case .redrive(let commit) = request {
            message = .transact(commit.transaction(stateKey: key, lettersKey: QueueClients.lettersKey))
        }
        cluster.request(
            QueueClients.numbers.lowerBound + number, to: node, message,
            stampMs: time(skewMs: queues.gateways[index].skewMs).clusterMs,
            epoch: cluster.virtualNodes[node].node?.ring?.epoch ?? .none)
    }

    func queueAnswered(_ answer: VirtualCluster.Answer) {
        concludeCall(answer.client - QueueClients.numbers.lowerBound, answer.message)
    }

    /// Ends a call with its answer, or with nil when its gateway has waited long enough.
    func concludeCall(_ number: Int, _ message: Message?) {
        guard let plan = scenario.queues, !queues.isOver,
            let index = queues.gateways.firstIndex(where: { $0.calls[number] != nil }),
            let call = queues.gateways[index].calls.removeValue(forKey: number), survives(index, plan)
        else { return }
        let outcome: Result<QueueRegister.Outcome, QueueFault> =
            switch message {
            case .readAnswer(let answer)?: .success(.found(answer.cell))
            case .writeAnswer(let answer)?: .success(answer.applied ? .applied(answer.version) : .found(answer.current))
            case .transacted(let answer)?:
                RedriveCommit.outcome(of: answer).map { .success($0) } ?? .failure(.failed(Refusal()))
            case .error(let error)? where error.code != .outcomeUnknown: .failure(.failed(Refusal()))
            default: .failure(.unknown(Refusal()))
            }
        let cell = outcome.map { if case .found(let cell) = $0 { cell } else { Cell?.none } }
        if case .readLetters(let offset) = call, case .success(let letters) = cell {
            return redrive(offset, letters: letters, at: index, plan)
        }
        var response: QueueResponse?
        if let cell = try? cell.get(), case .value(let bytes) = cell.content, let state = try? QueueState(bytes) {
            observe(state, version: cell.version)
        }
        switch call {
        case .round(let settlements, let planned, let written):
            if case .failure(.unknown) = outcome { statistics.add(.outcomes, "rounds of queues in doubt") }
            if case .success(.applied(let version)) = outcome, let written {
                for id in settlements { queues.gateways[index].settlements[id]?.effective = planned }
                observe(written, version: version ?? .zero)
                changeAnswered()
            }
            response = .round(outcome)
        case .readLetters: break
        case .readState: response = .state(cell)
        case .watch:
            self.plan(.queue(step(.watch, of: index)), inMs: queues.dice.pick(20...200))
            guard let version = try? cell.get()?.version, version > queues.gateways[index].signalled?.version ?? version
            else { break }
            queues.gateways[index].signalled?.version = version
            handle(.signal(partition: 0, .version(version)), at: index, plan)
        }
        if let response { handle(.response(partition: 0, response), at: index, plan) }
    }

    private func observe(_ state: QueueState, version: Ballot) {
        if version > queues.latest.version { queues.latest = (state, version) }
        if queues.policy.ownsTopic { freeLog(before: queues.policy.lagMin == nil ? state.settledEnd : state.copiedEnd) }
        if state.dead > queues.history.published.count {
            fail("dead letters", "\(state.dead) are settled, and \(queues.history.published.count) are published")
        }
    }
}
