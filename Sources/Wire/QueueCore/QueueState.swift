package import Wire

/// The progress of a queue in one partition: the value of one register.
///
/// Records from `next` on were never looked at. A record before `next` is settled unless the window or a shelf has an entry for it.
package struct QueueState: Hashable, Sendable {
    /// The raw values are stored.
    enum Phase: UInt8 {
        /// Never delivered, because an earlier record of its key was unsettled, or no claim was left.
        case blocked = 0
        /// Ready from `dueMs` on.
        case delayed = 1
        /// With a worker until `dueMs`.
        case leased = 2
        /// A client has until `dueMs` to publish its dead letter.
        case dying = 3
    }

    /// One unsettled message, or a run of blocked records of one key.
    struct Entry: Hashable {
        var offset: Offset
        /// More than 1 only when blocked. It is 0 for a settled entry that is about to be removed.
        var count: UInt64 = 1
        /// The `QueueToken` of the last delivery.
        var token: UInt64 = 0
        var dueMs: UInt64 = 0
        /// Names the copies of the records, which then do not depend on the topic's retention; 0 if there are none.
        var copyExpiryMs: UInt64 = 0
        /// 0 when the record need not wait for others. Keys with equal hashes only wait for each other needlessly.
        var keyHash: UInt32 = 0
        var attempt: UInt16 = 0
        var phase: Phase

        var end: Offset { offset + count }

        /// Whether a worker or the publisher of its dead letter may still settle it.
        func isHeld(atMs nowMs: UInt64) -> Bool { (phase == .leased || phase == .dying) && nowMs < dueMs }

        /// The deadlines that it is known to have missed, up to two, given that it is not held. An ack wait of 0 sets none.
        var crashes: Int { (phase == .leased && dueMs != 0 ? 1 : 0) + (QueueToken.hasCrashed(token) ? 1 : 0) }

        /// Whether its next delivery is alone. One crash is mostly the worker's own, but a last attempt beside the job that
        /// caused it would make an innocent message a dead letter. Unlimited attempts need no such protection.
        func isSuspect(_ policy: QueuePolicy) -> Bool {
            let isUnlimited = policy.attemptsMax == QueuePolicy.unlimitedAttempts
            if policy.ownsTopic, isUnlimited || QueueMutation.queueOwnerSharesBatch.isOn { return false }
            let isLastAttempt =
                Int(attempt) + 1 >= policy.attemptsMax && !QueueMutation.queueLastAttemptSharesBatch.isOn
            return QueueToken.isAlone(token)
                || crashes >= (isLastAttempt || QueueMutation.queueIsolatesAtOnce.isOn ? 1 : 2)
        }

        /// Whether it has had so many deliveries that it takes turns with the other messages.
        var keepsFailing: Bool { attempt >= QueuePolicy.promptAttemptsMax }

        /// When it became ready, given that it is. Without a deadline or a delay, the time of its last delivery stands in.
        func readyMs(nowMs: UInt64) -> UInt64 {
            guard dueMs == 0, let deliveredMs = QueueToken.deliveredMs(token, nowMs: nowMs) else { return dueMs }
            // A token has only the low bits of its time, so a very old one can seem to lie ahead.
            return deliveredMs > nowMs + QueueState.clockMarginMs ? 0 : deliveredMs
        }

        /// Whether it must become a dead letter, given that it is not held.
        func isSpent(_ policy: QueuePolicy) -> Bool {
            phase == .dying
                || phase == .leased && attempt >= policy.attemptsMax && !QueueMutation.queueTimeoutsAreFree.isOn
        }

        /// Whether both form one run of blocked records.
        func isContinued(by other: Entry) -> Bool {
            phase == .blocked && other.phase == .blocked && end == other.offset && keyHash == other.keyHash
                && copyExpiryMs == other.copyExpiryMs
        }

        /// Removes the records before an offset, and returns their number.
        mutating func dropRecords(before limit: Offset) -> UInt64 {
            let dropped = min(count, limit - min(limit, offset))
            offset += dropped
            count -= dropped
            return dropped
        }
    }

    /// Bytes of a reason, which is as many as a dead letter's header takes.
    static let reasonBytesMax = 1_024
    /// Bytes of all reasons beyond which further ones are cut to `shortReasonBytesMax`, so that the register stays below 1 MiB.
    static let reasonsBytesMax = 256 << 10
    static let shortReasonBytesMax = 48

    /// The first offset that was never looked at.
    package internal(set) var next: Offset
    /// Messages that became dead letters.
    package var dead: UInt64 = 0
    /// Records that retention removed before they were settled.
    package internal(set) var lost: UInt64 = 0
    /// In order of offset. It can exceed `QueuePolicy.windowMax`, since each blocked run can add its head and its copied part.
    var window: [Entry] = []
    /// In order of id.
    var shelves: [QueueShelf.Reference] = []
    /// 0 if the partition never had a shelf.
    var lastShelfID: UInt64 = 0
    /// The last cut of the log that the state has followed, as `LogCuts.epoch`.
    package internal(set) var cutEpoch: LogEpoch = 0
    /// The cluster's time at which a cut last moved the state back; 0 if none has.
    package internal(set) var rewoundMs: UInt64 = 0
    private(set) var reasons: [Offset: String] = [:]
    private var reasonBytes = 0

    package init(next: Offset) { self.next = next }

    /// Every record before this offset is settled.
    package var settledEnd: Offset {
        let inWindow = QueueMutation.queueFreesUnsettled.isOn ? nil : window.first?.offset
        let shelved = QueueMutation.queueFreesShelved.isOn ? nil : shelves.map(\.firstOffset).min()
        return min(inWindow ?? next, shelved ?? next)
    }

    /// Settles every message that the queue has seen, and the further records before `end`.
    mutating func purge(before end: Offset) {
        if !QueueMutation.queuePurgeKeepsUnsettled.isOn { seek(to: next) }
        if end > next || QueueMutation.queuePurgeRewinds.isOn { next = end }
    }

    /// Starts afresh at an offset. The counters stay.
    package mutating func seek(to offset: Offset) {
        next = offset
        window = []
        shelves = []
        reasons = [:]
        reasonBytes = 0
    }

    /// Forgets everything from an offset on, because a restored log ends there and new records will take those offsets.
    /// The unsettled messages among them count as lost.
    package mutating func truncate(to end: Offset) {
        next = min(next, end)
        while let last = window.last, last.offset >= end {
            setReason(nil, at: last.offset)
            lost += window.removeLast().count
        }
        if let last = window.last, last.end > end {
            window[window.count - 1].count = end - last.offset
            lost += last.end - end
        }
    }

    /// Counts the unsettled records before an offset as lost. A restored log reports a gap there, as if they were compacted.
    package mutating func loseRecords(before first: Offset) {
        for index in window.indices where window[index].offset < first && window[index].copyExpiryMs == 0 {
            setReason(nil, at: window[index].offset)
            lost += window[index].dropRecords(before: first)
        }
        window.removeAll { $0.count == 0 }
        lost += first - min(first, next)
        next = max(next, first)
    }

    /// Whether a record in the range may still be handed out.
    func needsRecords(in range: Range<Offset>) -> Bool {
        let index = firstEntry(endingAfter: range.lowerBound)
        return range.upperBound > next || index < window.count && window[index].offset < range.upperBound
    }

    func firstEntry(endingAfter offset: Offset) -> Int {
        // A settled entry that is not removed yet has a count of 0, and keeps its place in the order.
        window.partitionPoint { $0.offset + max($0.count, 1) > offset }
    }

    mutating func setReason(_ reason: String?, at offset: Offset) {
        reasonBytes -= reasons[offset]?.utf8.count ?? 0
        reasons[offset] = reason
        reasonBytes += reason?.utf8.count ?? 0
    }

    /// Marks a message as dying, or renews that mark, and returns the letter to publish. The first reason stays.
    mutating func condemn(_ entry: inout Entry, reason: String, _ policy: QueuePolicy, nowMs: UInt64) -> QueueLetter {
        if entry.phase != .dying {
            let bytesMax = reasonBytes < Self.reasonsBytesMax ? Self.reasonBytesMax : Self.shortReasonBytesMax
            setReason(String(reason.cut(toBytes: bytesMax)), at: entry.offset)
        }
        entry.phase = .dying
        entry.dueMs = nowMs + policy.letterLeaseMs
        let letter = QueueLetter(
            delivery: QueueDelivery(offset: entry.offset, token: entry.token), attempts: Int(entry.attempt),
            reason: reasons[entry.offset] ?? "", copyExpiryMs: entry.copyExpiryMs)
        if QueueMutation.queueSettlesBeforeLetter.isOn {
            dead += 1
            entry.count = 0
        }
        return letter
    }
}

extension Array {
    /// Returns the first index whose element satisfies a predicate that holds for all later ones too; `count` when there is none.
    func partitionPoint(where isBehind: (Element) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if isBehind(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
