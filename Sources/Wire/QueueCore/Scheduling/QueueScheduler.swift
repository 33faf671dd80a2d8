package import Wire

/// Decides all receives and settlements of one queue in one client.
///
/// A worker's receive becomes a `QueueWaiter`, and waits here for messages. Each partition has a `QueueLane`, which caches the
/// partition's state and its next records. A free lane makes a *deal*: one pass that chooses messages for the waiting receives. The
/// deal and all waiting settlements (acks, nacks and extensions) form a round, which stores the new state with one compare-and-set. The
/// round under way is the lane's *flight*. Once it is confirmed, the worker gets its messages and their receipts; if another client
/// wrote first, the lane deals again. Transactions that acknowledge messages change the same state, so they get a *turn* between two
/// rounds. A deal may also find a message that has used up its deliveries. Publishing that dead letter is a *chore*: a write that must
/// be durable before the state refers to it. An *errand* is a chore under way, with the settlement that waits for it, if any. *Upkeep* is
/// the search for chores that no request causes: it copies delayed messages so that they outlast retention, and moves them to shelves
/// when the state is crowded. A receive that finds no message waits for a signal from the nodes. If its wait is short, or signals may
/// be missing, it needs a *sweep* before it returns empty: every partition has been read since it arrived, and has no message left.
///
/// After each input the scheduler starts the rounds and reads that are needed, answers the receives that are due, and sets the one timer.
/// Waiters are served in order of arrival, and partitions in rotation.
package struct QueueScheduler: Sendable {
    /// Whether the shell sends signals.
    private enum Following: Equatable {
        case off
        /// A patient receive waits at a drained partition.
        case needed
        /// Its worker will probably be back.
        case ending(atMs: UInt64)
    }

    /// False while so many nodes are silent that a quorum could change the queue unheard. Each receive then reads afresh.
    package var hearsEveryQuorum = true
    /// Set when the scheduler closes; every later request fails with it.
    package private(set) var closure: QueueFault?
    private var context: QueueContext
    private var lanes: [QueueLane] = []
    /// The partition that deals first.
    private var rotation = 0
    /// Receives that came with an ack. Most are served by the ack's own round, and every sixteenth by the next partition.
    private var foldedReceives: UInt64 = 0

    // Times are local.
    private var usedMs: UInt64
    private var timerMs = UInt64.max
    private var following = Following.off
    /// When the scheduler last did more than wait for signals.
    private var workedMs: UInt64 = 0
    private var verifiedMs: UInt64
    private var verifiedTicket: UInt64 = 0
    /// The check under way. Deals wait for it after an idle time, in which the queue may have been paused.
    private var check: (ticket: UInt64, holdsDeals: Bool)?

    /// Starts with a definition that was read just now. `seed` must differ between all clients.
    package init(_ definition: QueueDefinition, partitions: Int, tuning: QueueTuning, seed: UInt64, at time: QueueTime)
    {
        context = QueueContext(tuning: tuning, definition: definition, time: time, seed: seed)
        (usedMs, verifiedMs) = (time.localMs, time.localMs)
        configure(definition, partitions: partitions)
    }

    package var definition: QueueDefinition { context.definition }
    package var partitions: Int { lanes.count }

    /// The rounds in which this client has counted messages of a partition as lost.
    package func losingRounds(in partition: UInt32) -> Int { lanes[Int(partition)].losingRounds }

    /// A fetch of the partition must come from a primary of at least this epoch.
    package func cutEpoch(of partition: UInt32) -> LogEpoch { lanes[Int(partition)].cache.cutEpoch }

    private var trustsSignals: Bool { following != .off && hearsEveryQuorum }

    /// Takes in one event, and returns what the shell must do. A receive can bring a settlement along, to share its round.
    package mutating func handle(_ input: Input, with settlement: Input? = nil, at time: QueueTime) -> [Output] {
        context.time = time
        let wasIdle = context.isIdle
        var preferred: Int?
        if let settlement, case .settle(_, let deliveries, _) = settlement {
            apply(settlement)
            foldedReceives += 1
            if !foldedReceives.isMultiple(of: 16) { preferred = deliveries.last.map { Int($0.partition) } }
        }
        apply(input)
        if let closure { failRequests(with: closure) } else { advance(wasIdle: wasIdle, preferring: preferred) }
        return exchange(&context.outputs, with: [])
    }

    private mutating func apply(_ input: Input) {
        switch input {
        case .receive(let id, let max, let waitMs, let ackWaitMs, let batching):
            context.add(
                QueueWaiter(
                    id: id, needsSweep: !trustsSignals, max: max, waitMs: waitMs, ackWaitMs: ackWaitMs,
                    batching: batching, nowMs: context.nowMs))
        case .cancel(let id):
            for batch in context.failWaiter(id, with: .cancelled) {
                lanes[Int(batch.partition)].release(batch.handouts, &context)
            }
        case .settle(let id, let deliveries, let verdict):
            // Each partition gets one command, so the order of the groups has no effect.
            for (partition, places) in Dictionary(grouping: deliveries.indices, by: { deliveries[$0].partition }) {
                let command = QueueCommand.settle(verdict, places.map { deliveries[$0].delivery })
                lanes[Int(partition)].enqueue(command, for: id, places: places, &context)
            }
        case .redrive(let id, let partition, let messages, let closure):
            lanes[Int(partition)].redrive(messages, closing: closure, for: id, &context)
        case .purge(let id, let ends):
            addPartitions(upTo: ends.count)
            for (index, end) in ends.enumerated() {
                lanes[index].enqueue(.purge(before: end), for: id, places: [index], &context)
            }
        case .signal(let partition, let signal):
            addPartitions(upTo: Int(partition) + 1)
            lanes[Int(partition)].observe(signal)
        case .transactionWaits(let partition):
            usedMs = context.nowMs
            lanes[Int(partition)].requestTurn()
        case .response(let partition, let response):
            workedMs = context.nowMs
            lanes[Int(partition)].handle(response, &context)
            if case .gone = lanes[Int(partition)].cache.fault { close(.gone) }
        case .configure(let definition, let partitions):
            if definition != context.definition || partitions > lanes.count {
                configure(definition, partitions: partitions)
            }
        case .verified:
            (verifiedTicket, verifiedMs) = (check?.ticket ?? verifiedTicket, context.nowMs)
            check = nil
        case .tick: timerMs = .max
        case .close(let fault): close(fault)
        }
    }

    private mutating func addPartitions(upTo count: Int) {
        if count > lanes.count { configure(context.definition, partitions: count) }
    }

    private mutating func configure(_ definition: QueueDefinition, partitions: Int) {
        context.definition = definition
        while lanes.count < partitions { lanes.append(QueueLane(index: UInt32(lanes.count), definition)) }
        let share = context.tuning.cacheBytesMax / max(1, lanes.count)
        for index in lanes.indices {
            lanes[index].configure(cacheBytesMax: share, cuts: definition.cuts[UInt32(index)] ?? LogCuts())
        }
    }

    private mutating func advance(wasIdle: Bool, preferring preferred: Int?) {
        let nowMs = context.nowMs
        if !wasIdle || !context.isIdle { usedMs = nowMs }
        if !context.isIdle, !trustsSignals { workedMs = nowMs }
        guard nowMs <= usedMs + QueueTuning.idleMs else { return close(.gone) }
        if workedMs >= verifiedMs + QueueTuning.verifyMs { verify(holdingDeals: wasIdle && !trustsSignals) }
        let (first, mayDeal) = (preferred ?? rotation, check?.holdsDeals != true)
        var (drainedTicket, isDrained) = (verifiedTicket, false)
        var fault: QueueFault?
        for step in lanes.indices {
            let index = (first + step) % lanes.count
            if lanes[index].startWrites(mayDeal: mayDeal, &context) {
                context.dealtMs = nowMs
                if preferred == nil { rotation = index + 1 }
            }
            drainedTicket = min(drainedTicket, lanes[index].cache.drainedTicket)
            isDrained = isDrained || lanes[index].cache.isDrained
            fault = fault ?? lanes[index].cache.fault
        }
        let demand = context.answerWaiters(drainedTicket: drainedTicket, partitionFault: fault)
        updateFollowing(isNeeded: isDrained && demand.isPatient)
        var wakeMs = min(demand.nextDueMs, usedMs + QueueTuning.idleMs + 1)
        switch following {
        case .off:
            if !context.isIdle, check == nil { wakeMs = min(wakeMs, max(nowMs + 1, verifiedMs + QueueTuning.verifyMs)) }
        case .ending(let atMs): wakeMs = min(wakeMs, atMs)
        case .needed: break
        }
        for index in lanes.indices { wakeMs = min(wakeMs, lanes[index].startReads(for: demand, &context)) }
        if isDrained, demand.ticket > verifiedTicket { verify(holdingDeals: false) }
        guard wakeMs < timerMs else { return }
        timerMs = wakeMs
        context.outputs.append(.wake(atMs: wakeMs))
    }

    private mutating func verify(holdingDeals: Bool) {
        guard check == nil else { return }
        check = (context.lastWaiterID, holdingDeals)
        context.outputs.append(.verify)
    }

    private mutating func updateFollowing(isNeeded: Bool) {
        switch following {
        case _ where isNeeded:
            if exchange(&following, with: .needed) == .off { context.outputs.append(.follow(true)) }
        case .needed: following = .ending(atMs: context.nowMs + QueueTuning.followMs)
        case .ending(let atMs) where context.nowMs >= atMs:
            following = .off
            context.outputs.append(.follow(false))
        case .ending, .off: break
        }
    }

    private mutating func close(_ fault: QueueFault) {
        guard closure == nil else { return }
        closure = fault
        // First, so that a caller that tries again does not find this scheduler.
        context.outputs.insert(.closed, at: 0)
    }

    /// A command in a round under way still gets that round's result.
    private mutating func failRequests(with fault: QueueFault) {
        while let id = context.waiters.last?.id { _ = context.failWaiter(id, with: fault) }
        for index in lanes.indices { lanes[index].failCommands(dueByMs: .max, with: fault, &context) }
    }
}
