import QueueCore
import Wire
import WireTransport

/// A round folds everything that waits for a partition into one compare-and-set.
extension QueueEngine {
    /// Starts a round if the partition is free and has something to do. Returns whether it has messages for a taker.
    func startRound(in lane: QueueLane, for takers: [QueueWaiter], nowMs: UInt64, clusterMs: UInt64) -> Bool {
        guard lane.flight == nil, nowMs >= lane.roundsResumeMs, !lane.turns.blocksRounds(nowMs: nowMs) else {
            return false
        }
        if let dueMs = lane.exhaustion?.nextDueMs, dueMs <= clusterMs { lane.exhaustion = nil }
        let isDealing = lane.isLoaded && !takers.isEmpty
        guard !lane.commands.isEmpty || lane.register.isInDoubt || isDealing && lane.exhaustion == nil else {
            return false
        }
        let claims = isDealing ? takers.map(\.claim) : []
        let round = lane.register.plan(
            lane.commands.map(\.command), claims, records: lane.records, policy: definition.policy, nowMs: clusterMs)
        let deal = round.deal
        lane.skipped = deal.missing
        lane.exhaustion = deal.hasRoom ? .init(missing: deal.missing, nextDueMs: deal.nextDueMs) : nil
        if lane.isDrained { lane.drainedTicket = lane.refreshedTicket }
        guard let request = round.request else { return false }
        let served = deal.handouts.enumerated().map { index, handouts in
            (waiter: takers[index], token: claims[index].token, bytes: takers[index].reserve(handouts))
        }
        lane.flight = QueueLane.Flight(round: round, commands: lane.commands, takers: served, startedMs: nowMs)
        lane.commands = []
        Task {
            let response = await send(request, to: lane.key)
            finishRound(in: lane, response)
        }
        return !served.isEmpty
    }

    private func send(_ request: QueueRound.Request, to key: Key) async -> Result<QueueRegister.Outcome, ClientError> {
        do throws(ClientError) {
            guard case .write(let value, let condition) = request else {
                return .success(.found(try await client.cell(of: key)))
            }
            let answer = try await client.compareAndSet(key, value, if: condition)
            guard answer.applied else { return .success(.found(answer.current)) }
            // The register may have been absent because the queue was deleted. Its messages must not be delivered again.
            if condition == .absent, let failure = await verify() {
                if case .unknownQueue = failure { await QueueDirectory(client: client).deleteOrphanedStates(of: name) }
                throw .outcomeUnknown("\(failure)")
            }
            return .success(.applied(answer.version))
        } catch { return .failure(error) }
    }

    private func finishRound(in lane: QueueLane, _ response: Result<QueueRegister.Outcome, ClientError>) {
        guard let flight = lane.flight else { return }
        lane.flight = nil
        let nowMs = SystemClock.monotonicMs
        do throws(ClientError) {
            switch try conclude(flight.round, response, in: lane) {
            case .confirmed: confirm(flight, in: lane, nowMs: nowMs)
            case .void: retry(flight, in: lane, after: nil, nowMs: nowMs)
            case .deleted:
                retry(flight, in: lane, after: nil, nowMs: nowMs)
                close(.unknownQueue(name))
            }
        } catch {
            retry(flight, in: lane, after: error, nowMs: nowMs)
            lane.fail(error, nowMs: nowMs)
            lane.roundsResumeMs = nowMs + lane.roundBackoff.nextMs()
            if error == .closed { close(.cluster(error)) }
        }
        if let closure { return failCommands(of: lane, with: closure) }
        advance()
        lane.writesInARow = lane.flight == nil ? 0 : lane.writesInARow + 1
    }

    private func conclude(
        _ round: QueueRound, _ response: Result<QueueRegister.Outcome, ClientError>, in lane: QueueLane
    ) throws(ClientError) -> QueueRegister.Conclusion {
        if case .failure(let error) = response, error.isOutcomeUnknown {
            _ = try? lane.register.conclude(round, .unknown)
        }
        let outcome = try response.get()
        do throws(WireError) {
            let conclusion = try lane.register.conclude(round, outcome)
            lane.isLoaded = true
            return conclusion
        } catch { throw QueueDirectory.unreadable(name, error) }
    }

    private func confirm(_ flight: QueueLane.Flight, in lane: QueueLane, nowMs: UInt64) {
        let round = flight.round
        for (pending, result) in zip(flight.commands, round.results) {
            pending.settlement?.finish(lane.index, places: pending.places, .success(result))
        }
        for (taker, handouts) in zip(flight.takers, round.deal.handouts) {
            let messages = handouts.map { handout in
                let delivery = QueueDelivery(offset: handout.offset, token: taker.token)
                return QueueMessage(
                    receipt: QueueReceipt(queueID: definition.id, partition: lane.index, delivery: delivery),
                    attempt: handout.attempt, position: RecordPosition(partition: lane.index, offset: handout.offset),
                    record: handout.record)
            }
            if taker.waiter.isDone { release(messages) } else { taker.waiter.confirmRound(messages) }
        }
        if !round.deal.letters.isEmpty { _ = startPublishing(round.deal.letters, of: lane.index) }
        // The exhaustion describes the round's state, which the copy does not hold if another write has overtaken it.
        if lane.register.state != round.state { lane.exhaustion = nil }
        lane.records.dropSettled(in: lane.register.state)
        lane.roundBackoff.reset()
        lane.turns.endRound()
        // Another client learns the version from its refusal, and needs one more round trip to use it.
        if lane.writesInARow >= QueueLimits.writesInARowMax {
            lane.roundsResumeMs = nowMs + 1 + 2 * (nowMs - flight.startedMs)
        }
    }

    /// Takes back a round's handouts, and keeps its commands for the next round unless they have failed for good.
    private func retry(_ flight: QueueLane.Flight, in lane: QueueLane, after error: ClientError?, nowMs: UInt64) {
        lane.exhaustion = nil
        lane.drainedTicket = 0
        lane.writesInARow = 0
        for (taker, handouts) in zip(flight.takers, flight.round.deal.handouts) {
            taker.waiter.voidRound(count: handouts.count, bytes: taker.bytes)
            taker.waiter.failure = error
        }
        var kept: [QueueLane.Pending] = []
        for var pending in flight.commands {
            if let error, error.isOutcomeUnknown { pending.doubt = error }
            if nowMs < pending.deadlineMs, error?.isOutcomeUnknown ?? true {
                kept.append(pending)
                continue
            }
            let failure =
                (pending.doubt ?? error).map(QueueError.cluster)
                ?? client.overloadedQueue("other clients keep changing partition \(lane.index) of queue '\(name)'")
            pending.settlement?.finish(lane.index, places: pending.places, .failure(failure))
        }
        lane.commands = kept + lane.commands
    }
}
