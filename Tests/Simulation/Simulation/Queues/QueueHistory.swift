import QueueCore
import Wire

/// What the workers of a queue have seen and done, and the check of the queue's promises against it.
///
/// A compare-and-set is planned on the state of the one before, so confirmed writes took effect in the order of their planning.
struct QueueHistory {
    /// A point of the run: its place in the order of all events, and the true time.
    struct Moment {
        let stamp: UInt64
        let ms: UInt64
    }

    struct Delivery {
        let id: QueueDelivery
        let attempt: Int
        let planned: Moment
        let receive: UInt64
        /// The messages of its receive.
        let batch: Int
    }

    /// A worker's verdict on one delivery. Without an answer it may or may not have been applied.
    struct Settlement {
        let id: QueueDelivery
        let verdict: QueueVerdict
        let sent: UInt64
        /// `effective` is when a write was planned, or when a read was answered.
        var answer: (isStale: Bool, effective: Moment)?
    }

    var deliveries: [Delivery] = []
    var settlements: [Settlement] = []
    /// The first publishing of each dead letter.
    var letters: [Offset: (letter: QueueLetter, stamp: UInt64)] = [:]
    /// The deliveries that have a dead letter.
    var published: Set<QueueDelivery> = []
    /// When a message's redrive was first sent, and whether one has succeeded. The other checks cover the time before.
    var redrives: [Offset: (stamp: UInt64, isDone: Bool)] = [:]
    /// Messages whose record was in the log when a nack with a delay was confirmed.
    var delayed: Set<Offset> = []

    /// Returns the broken promises. `skewMs` is how far the clocks of two gateways may differ. Records from `limitedEnd` on
    /// came after the limit of attempts was lifted.
    func failures(_ plan: QueuePlan, log: SimulatedLog, skewMs: UInt64, limitedEnd: Offset) -> [Failure] {
        let deliveries = Dictionary(
            grouping: deliveries.sorted { $0.planned.stamp < $1.planned.stamp }, by: \.id.offset)
        let settlements = Dictionary(grouping: settlements, by: \.id.offset)
        let messages = (0..<log.end).map { offset in
            let end = redrives[offset]?.stamp ?? .max
            return Message(
                offset: offset, deliveries: (deliveries[offset] ?? []).filter { $0.planned.stamp < end },
                settlements: (settlements[offset] ?? []).filter { $0.sent < end }.map { settlement in
                    var settlement = settlement
                    if settlement.answer?.effective.stamp ?? 0 > end { settlement.answer = nil }
                    return settlement
                },
                letter: letters[offset], removed: log.removed[offset], leaseMs: plan.ackWaitMs - skewMs,
                runMs: plan.policy.runMsMax.map { $0 - skewMs })
        }
        var failures = messages.flatMap {
            $0.deliveryFailures(plan.policy, isLimited: $0.offset < limitedEnd) + $0.receiptFailures()
        }
        // A message behind a redriven one of its key can move to a shelf, which forgets a single crash.
        if plan.isolatesSuspects, !plan.policy.isOrdered || redrives.isEmpty {
            failures += messages.prefix(Int(limitedEnd)).compactMap { $0.isolationFailure(plan.policy) }
        }
        for message in messages {
            let again = (deliveries[message.offset] ?? []).dropFirst(message.deliveries.count)
            let isRepeated = (settlements[message.offset] ?? []).contains { settlement in
                guard settlement.verdict == .ack, let (isStale, effective) = settlement.answer, let last = again.last
                else { return false }
                return !isStale && effective.stamp <= last.planned.stamp && again.contains { $0.id == settlement.id }
            }
            if isRepeated { failures.append(message.failure("redrives", "returns twice from one letter")) }
        }
        for message in messages where redrives[message.offset]?.isDone == true {
            guard message.deliveries.count == deliveries[message.offset]?.count ?? 0, !diedAgain(message.offset) else {
                continue
            }
            failures.append(message.failure("redrives", "is not delivered after its redrive"))
        }
        guard plan.policy.isOrdered else { return failures }
        for (index, message) in messages.enumerated() {
            guard let key = log.keys[index] else { continue }
            failures += messages[..<index].filter { log.keys[Int($0.offset)] == key }.compactMap {
                message.orderFailure(after: $0)
            }
        }
        return failures
    }

    /// The deliveries before a second letter may all have gone to gateways that crashed.
    private func diedAgain(_ offset: Offset) -> Bool { published.count { $0.offset == offset } > 1 }

    /// Returns the offsets that no worker has acknowledged and that have no dead letter.
    func unhandled(before end: Offset) -> [Offset] {
        let issued = Set(deliveries.map(\.id))
        let acknowledged = Set(settlements.filter { $0.verdict == .ack && issued.contains($0.id) }.map(\.id.offset))
        return (0..<end).filter { !acknowledged.contains($0) && letters[$0] == nil }
    }

    /// The history of one record.
    private struct Message {
        let offset: Offset
        let deliveries: [Delivery]
        let settlements: [Settlement]
        let letter: (letter: QueueLetter, stamp: UInt64)?
        let removed: UInt64?
        /// The true time for which a delivery or an extension holds on every gateway's clock.
        let leaseMs: UInt64
        let runMs: UInt64?

        func failure(_ check: String, _ detail: String) -> Failure {
            Failure(check: check, detail: "offset \(offset) \(detail)")
        }

        func mayBeOver(before stamp: UInt64) -> Bool {
            (letter?.stamp ?? .max) < stamp || (removed ?? .max) < stamp
                || settlements.contains { settlement in
                    settlement.verdict == .ack && settlement.sent < stamp
                        && deliveries.contains { $0.id == settlement.id }
                }
        }

        /// Whether the worker of a delivery can still count on it.
        private func isHeld(_ delivery: Delivery, at moment: Moment) -> Bool {
            var sinceMs = delivery.planned.ms
            for settlement in settlements where settlement.id == delivery.id && settlement.sent < moment.stamp {
                switch settlement.verdict {
                case .ack: break
                case .extend:
                    guard let (isStale, effective) = settlement.answer, !isStale, effective.stamp < moment.stamp
                    else { break }
                    sinceMs = max(sinceMs, effective.ms)
                default: return false
                }
            }
            return moment.ms < sinceMs + leaseMs && moment.ms < runMs.map { delivery.planned.ms + $0 } ?? .max
        }

        /// A message comes after an earlier one of its key, or in the same receive. Two receives never hold both.
        func orderFailure(after earlier: Message) -> Failure? {
            for delivery in deliveries {
                let stamp = delivery.planned.stamp
                let isInRun = earlier.deliveries.contains { $0.receive == delivery.receive }
                let repeats = earlier.deliveries.filter { $0.planned.stamp >= stamp && $0.receive != delivery.receive }
                guard isInRun || earlier.mayBeOver(before: stamp) && repeats.isEmpty else {
                    return failure("key order", "is delivered before \(earlier.offset) of its key is settled")
                }
                if repeats.contains(where: { isHeld(delivery, at: $0.planned) && !mayBeOver(before: $0.planned.stamp) })
                {
                    return failure("runs", "is with a worker while another receive gets \(earlier.offset) of its key")
                }
            }
            return nil
        }

        func deliveryFailures(_ policy: QueuePolicy, isLimited: Bool) -> [Failure] {
            var failures: [Failure] = []
            for (earlier, later) in zip(deliveries, deliveries.dropFirst()) where isHeld(earlier, at: later.planned) {
                failures.append(
                    failure("one worker", "is delivered again at \(later.planned.ms) ms, before its deadline"))
            }
            guard let last = deliveries.last?.planned.stamp else { return failures }
            let isAcknowledged = settlements.contains {
                $0.verdict == .ack && $0.answer?.isStale == false && ($0.answer?.effective.stamp ?? .max) <= last
            }
            if isAcknowledged { failures.append(failure("acknowledgements", "is delivered after its ack")) }
            if let letter, letter.stamp < last {
                failures.append(failure("dead letters", "is delivered after its letter"))
            }
            if let attempt = deliveries.map(\.attempt).max(), attempt > policy.attemptsMax, isLimited {
                failures.append(failure("attempts", "has attempt \(attempt) of \(policy.attemptsMax)"))
            }
            return failures
        }

        /// A message goes alone after two crashes, or after one on its last attempt, and no sooner.
        func isolationFailure(_ policy: QueuePolicy) -> Failure? {
            var (crashes, isSuspect) = (0, false)
            for delivery in deliveries {
                let crashesMin = delivery.attempt >= policy.attemptsMax ? 1 : 2
                isSuspect = isSuspect || crashes >= crashesMin
                if isSuspect, delivery.batch > 1 {
                    return failure("deadly jobs", "shares a batch at \(delivery.planned.ms) ms, after its workers died")
                }
                if QueueToken.isAlone(delivery.id.token), delivery.attempt <= crashesMin {
                    return failure("innocent jobs", "goes alone on attempt \(delivery.attempt)")
                }
                crashes = settlements.contains { $0.id == delivery.id } ? 0 : crashes + 1
            }
            return nil
        }

        func receiptFailures() -> [Failure] {
            settlements.compactMap { settlement in
                guard let (isStale, effective) = settlement.answer else { return nil }
                let delivery = deliveries.first { $0.id == settlement.id }
                if settlement.verdict == .ack {
                    guard isStale, let delivery, isHeld(delivery, at: effective) else { return nil }
                    return failure("receipts", "has an ack that is called stale before its deadline")
                }
                // `checkEarlierReceipt` covers it.
                if case .changeVisibility = settlement.verdict { return nil }
                let current = deliveries.last { $0.planned.stamp < effective.stamp }
                guard !isStale, current?.id != settlement.id else { return nil }
                return failure("receipts", "takes \(settlement.verdict) from a worker that does not hold it")
            }
        }
    }
}
