import Wire

/// What the partitions of a scheduler share: its settings, the present, and the requests of its callers.
struct QueueContext {
    /// What the waiters need.
    struct Demand {
        /// Whether a waiter wants more messages, and whether such a waiter has a long wait.
        var isHungry = false
        var isPatient = false
        /// The newest ticket of such a waiter.
        var ticket: UInt64 = 0
        var nextDueMs = UInt64.max
    }

    /// An ack, nack, extend, release, reject, redrive or purge that waits for its commands and chores.
    private struct Settlement {
        var partsLeft = 0
        var stale: [Int] = []
        var fault: QueueFault?
        var hasEffect = false
    }

    let tuning: QueueTuning
    var definition: QueueDefinition
    var time: QueueTime
    var random: SplitMix64
    var outputs: [QueueScheduler.Output] = []
    /// The local time at which a waiter last got messages.
    var dealtMs: UInt64 = 0
    /// In order of arrival, and so of id.
    private(set) var waiters: [QueueWaiter] = []
    /// The newest ticket.
    private(set) var lastWaiterID: UInt64 = 0
    private var settlements: [UInt64: Settlement] = [:]

    init(tuning: QueueTuning, definition: QueueDefinition, time: QueueTime, seed: UInt64) {
        (self.tuning, self.definition, self.time, random) = (tuning, definition, time, SplitMix64(seed: seed))
    }

    var nowMs: UInt64 { time.localMs }
    var isIdle: Bool { waiters.isEmpty && settlements.isEmpty }

    // MARK: Receives

    mutating func add(_ waiter: QueueWaiter) {
        waiters.append(waiter)
        lastWaiterID = waiter.id
    }

    /// Returns false if the receive has returned.
    @discardableResult
    mutating func updateWaiter(_ id: UInt64, _ change: (inout QueueWaiter) -> Void) -> Bool {
        let index = waiters.partitionPoint { $0.id >= id }
        guard index < waiters.count, waiters[index].id == id else { return false }
        change(&waiters[index])
        return true
    }

    /// The first waiters that want messages, each with a fresh token.
    mutating func claims(in partition: UInt32) -> [(waiter: UInt64, claim: QueueClaim)] {
        var claims: [(UInt64, QueueClaim)] = []
        for index in waiters.indices where waiters[index].wantsMessages(nowMs: nowMs) {
            if waiters[index].couldRepeat(in: partition, defaultAckWaitMs: definition.ackWaitMs) { continue }
            let token = QueueToken.make(nowMs: time.clusterMs, random: random.next())
            claims.append(
                (waiters[index].id, waiters[index].claim(token: token, defaultAckWaitMs: definition.ackWaitMs)))
            if claims.count == QueueTuning.takersMax { break }
        }
        return claims
    }

    /// Fails a receive, and returns the messages that it had.
    mutating func failWaiter(_ id: UInt64, with fault: QueueFault) -> [QueueBatch] {
        guard let index = waiters.lastIndex(where: { $0.id == id }) else { return [] }
        outputs.append(.received(id, .failure(fault)))
        return waiters.remove(at: index).batches
    }

    /// Answers the receives that are due, and returns what the others need.
    mutating func answerWaiters(drainedTicket: UInt64, partitionFault: QueueFault?) -> Demand {
        var (demand, kept) = (Demand(), 0)
        for index in waiters.indices {
            let dueMs = waiters[index].dueMs(drainedTicket: drainedTicket, patienceMs: tuning.patienceMs)
            guard dueMs > nowMs else {
                outputs.append(.received(waiters[index].id, waiters[index].result(partitionFault: partitionFault)))
                continue
            }
            demand.nextDueMs = min(demand.nextDueMs, dueMs)
            if waiters[index].wantsMessages(nowMs: nowMs) {
                demand.isHungry = true
                demand.isPatient = demand.isPatient || waiters[index].isPatient
                demand.ticket = max(demand.ticket, waiters[index].ticket)
            }
            waiters.swapAt(kept, index)
            kept += 1
        }
        waiters.removeSubrange(kept...)
        return demand
    }

    // MARK: Settlements

    /// Makes a settlement wait for one more command or chore. Work that no caller waits for has no id.
    mutating func beginPart(of id: UInt64?) {
        if let id { settlements[id, default: Settlement()].partsLeft += 1 }
    }

    /// Answers the settlement after its last part.
    mutating func endPart(of id: UInt64?, stale: [Int] = [], hasEffect: Bool = false, fault: QueueFault? = nil) {
        guard let id, var settlement = settlements.removeValue(forKey: id) else { return }
        settlement.partsLeft -= 1
        settlement.stale += stale
        settlement.hasEffect = settlement.hasEffect || hasEffect
        settlement.fault = settlement.fault ?? fault
        if settlement.partsLeft > 0 {
            settlements[id] = settlement
        } else if let fault = settlement.fault {
            outputs.append(.settled(id, .failure(settlement.hasEffect ? .partial(fault) : fault)))
        } else {
            outputs.append(.settled(id, .success(settlement.stale.sorted())))
        }
    }
}
