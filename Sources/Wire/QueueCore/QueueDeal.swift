package import Wire

/// One pass over a partition's window and its new records, which serves claims in their order.
///
/// Deadlines, delays and retention take effect only here, so a queue needs no timer in the cluster.
///
/// Claims get the window's ready messages by offset, then those that keep failing in the order in which they became ready, and then
/// new records. Each delivery of a failing message admits a new record, so neither kind starves
/// (docs/internals/queues.md).
package struct QueueDeal: Sendable {
    /// Copies that one deal asks for.
    private static let missingCopiesMax = 128

    /// The messages of the first claims, some of which may have none. Claims beyond these got none.
    package private(set) var handouts: [[QueueHandout]] = []
    /// Dead letters that the dealing client must publish.
    package private(set) var letters: [QueueLetter] = []
    /// The first offset whose record was needed and not at hand.
    package private(set) var missing: Offset?
    /// The copies that were needed and not at hand.
    package private(set) var missingCopies: [QueueAttachment] = []
    /// The earliest time at which a deadline or a delay ends.
    package private(set) var nextDueMs: UInt64?

    private let claims: [QueueClaim]
    private let policy: QueuePolicy
    private let nowMs: UInt64
    /// The claim being served, and the bytes that it has got.
    private(set) var current = 0
    private var bytes = 0
    /// Hashes of the keys that have an unsettled record before the present one, or one with a worker.
    private var busyKeys: Set<UInt32> = []
    /// The busy keys whose earlier records have all gone to the current claim, with the number of further ones that it may take.
    private var runKeys: [UInt32: Int] = [:]
    /// The old window's entries that the new one does not have yet.
    private var unvisited = 0
    /// The ready messages that keep failing.
    private var failing: [QueueState.Entry] = []
    /// New records that enter the window even if no claim is left for them.
    private var admissionsOwed = 0
    private var window: [QueueState.Entry] = []

    /// Whether a claim could have taken more.
    package var hasRoom: Bool { current < claims.count }

    /// Deals, and changes the state accordingly. Without claims it changes nothing.
    init(
        _ state: inout QueueState, claims: [QueueClaim], records: QueueRecords, policy: QueuePolicy, nowMs: UInt64
    ) {
        self.claims = claims
        self.policy = policy
        self.nowMs = nowMs
        guard !claims.isEmpty, !policy.isPaused else { return }
        state.unshelve(from: records.shelves, policy, nowMs: nowMs)
        state.yieldPlaces(logEnd: records.highWatermark, policy, nowMs: nowMs)
        let wasFull = state.window.count >= policy.windowMax
        // A worker may have a later record of a ready message's key: the rest of its run, or one that a redrive has come before.
        if policy.isOrdered, state.lastShelfID != 0 || !QueueMutation.queueRunFreesKey.isOn {
            busyKeys = Set(state.window.lazy.filter { $0.isHeld(atMs: nowMs) }.map(\.keyHash))
        }
        window.reserveCapacity(state.window.count + claims[0].count)
        for (index, entry) in state.window.enumerated() {
            unvisited = state.window.count - index
            revisit(entry, &state, records)
        }
        unvisited = 0
        serveFailing(&state, records)
        admitNewRecords(&state, records)
        for shelf in state.shelves where shelf.dueMs > nowMs || wasFull && window.count < policy.windowMax {
            nextDueMs = min(nextDueMs ?? .max, shelf.dueMs)
        }
        state.window = window
        (window, failing, busyKeys, runKeys) = ([], [], [], [:])
    }

    private mutating func revisit(_ entry: QueueState.Entry, _ state: inout QueueState, _ records: QueueRecords) {
        var entry = entry
        if entry.isHeld(atMs: nowMs), !(QueueMutation.queueIgnoresDeadline.isOn && entry.phase == .leased) {
            return keep(entry)
        }
        // During a delay the record may still be copied from a client's cache.
        if entry.offset < records.firstOffset, !entry.hasCopy(atMs: nowMs), entry.dueMs <= nowMs {
            if entry.phase == .dying { state.setReason(nil, at: entry.offset) }
            state.lost += entry.dropRecords(before: records.firstOffset)
            guard entry.count > 0 else { return }
        }
        if entry.isSpent(policy) {
            let reason =
                entry.dueMs >= policy.runEndMs(of: entry.token, nowMs: nowMs)
                ? "the last attempt ran longer than max_run_sec"
                : "the last attempt was not acknowledged before its deadline"
            letters.append(state.condemn(&entry, reason: reason, policy, nowMs: nowMs))
            return keep(entry)
        }
        while hasRoom, entry.count > 0, isDue(entry), !isBlocked(entry, state, records) {
            if entry.keepsFailing, runKeys[entry.keyHash] == nil {
                failing.append(entry)
                break
            }
            guard let leased = leaseFirstRecord(of: &entry, &state, records) else { break }
            append(leased)
        }
        keep(entry)
    }

    /// Whether an entry that no worker holds waits for neither a delay nor its dead letter.
    private func isDue(_ entry: QueueState.Entry) -> Bool {
        entry.phase != .dying && (entry.phase != .delayed || entry.dueMs <= nowMs)
    }

    private mutating func serveFailing(_ state: inout QueueState, _ records: QueueRecords) {
        guard hasRoom, !failing.isEmpty else { return }
        let ignoresTime = QueueMutation.queueRepeatsOldestFirst.isOn
        let line = failing.map { ignoresTime ? (0, 0, $0.offset) : ($0.readyMs(nowMs: nowMs), $0.attempt, $0.offset) }
        for (_, _, offset) in line.sorted(by: <) where hasRoom {
            serveRun(from: window.partitionPoint { $0.offset >= offset }, &state, records)
        }
    }

    /// Leases an entry of the new window in place, and the later ones of its key if the claim takes runs.
    private mutating func serveRun(from start: Int, _ state: inout QueueState, _ records: QueueRecords) {
        let key = window[start].keyHash
        var next: Int? = start
        while let index = next {
            var entry = window[index]
            let mayLease = index == start || isDue(entry) && !isBlocked(entry, state, records)
            let leased = mayLease ? leaseFirstRecord(of: &entry, &state, records) : nil
            window.replaceSubrange(index...index, with: [leased, entry.count > 0 ? entry : nil].compactMap(\.self))
            guard let leased else {
                // The record is gone, so the next deal may find its key free.
                if entry.count == 0 { nextDueMs = nowMs }
                runKeys[key] = nil
                return
            }
            if leased.dueMs > nowMs { nextDueMs = min(nextDueMs ?? .max, leased.dueMs) }
            next = runKeys[key] != nil ? window[(index + 1)...].firstIndex { $0.keyHash == key } : nil
        }
    }

    /// Removes an entry's first record and returns it as leased; nil if it is not at hand, or no claim is left for it.
    private mutating func leaseFirstRecord(
        of entry: inout QueueState.Entry, _ state: inout QueueState, _ records: QueueRecords
    ) -> QueueState.Entry? {
        guard let item = firstRecord(of: &entry, &state, records), findClaim(for: entry) else { return nil }
        let leased = lease(item, as: entry)
        _ = entry.dropRecords(before: item.offset + 1)
        return leased
    }

    /// Drops an entry's offsets up to its first record, and returns that if it is at hand.
    private mutating func firstRecord(
        of entry: inout QueueState.Entry, _ state: inout QueueState, _ records: QueueRecords
    ) -> QueueRecords.Item? {
        while entry.count > 0 {
            if entry.hasCopy(atMs: nowMs) {
                let copy = QueueAttachment.copy(offset: entry.offset, expiryMs: entry.copyExpiryMs)
                guard let found = records.copies[copy] else {
                    if missingCopies.count < Self.missingCopiesMax { missingCopies.append(copy) }
                    return nil
                }
                if let found { return found }
            }
            if entry.offset < records.firstOffset {
                state.lost += entry.dropRecords(before: entry.offset + 1)
                continue
            }
            guard let cached = records.records(from: entry.offset) else {
                missing = missing ?? entry.offset
                return nil
            }
            // Offsets without a record were compacted: a later record of their key has replaced them.
            let gap = entry.dropRecords(before: cached.items.first?.offset ?? cached.end)
            if policy.countsGapsAsLost { state.lost += gap }
            if entry.count > 0, let item = cached.items.first { return item }
        }
        return nil
    }

    /// Ends the claims that have messages if the entry must go alone. Returns whether a claim is left.
    private mutating func findClaim(for entry: QueueState.Entry) -> Bool {
        while goesAlone(entry), claims[current].hasMessages || handouts.count > current { endClaim() }
        return hasRoom
    }

    private func goesAlone(_ entry: QueueState.Entry) -> Bool {
        hasRoom && (claims[current].batching.isolatesSuspects || QueueMutation.queueIsolatesTimeouts.isOn)
            && entry.isSuspect(policy) && !QueueMutation.queueSuspectSharesBatch.isOn
    }

    private mutating func endClaim() { (current, bytes, runKeys) = (current + 1, 0, [:]) }

    private mutating func admitNewRecords(_ state: inout QueueState, _ records: QueueRecords) {
        if state.next < records.firstOffset {
            if !QueueMutation.queueLossUncounted.isOn { state.lost += records.firstOffset - state.next }
            state.next = records.firstOffset
        }
        if QueueMutation.queueBlocksBehindHead.isOn, !window.isEmpty { return }
        while canAdmit, state.shelves.count < QueuePolicy.shelvesMax {
            guard let cached = records.records(from: state.next) else {
                missing = missing ?? state.next
                return
            }
            for item in cached.items {
                guard canAdmit else { return }
                admit(item, state, records)
                state.next = item.offset + 1
            }
            state.next = cached.end
        }
    }

    private var canAdmit: Bool {
        admissionsOwed > 0
            ? window.count < policy.windowMax + policy.overflowMax : hasRoom && window.count < policy.windowMax
    }

    private mutating func admit(_ item: QueueRecords.Item, _ state: QueueState, _ records: QueueRecords) {
        let entry = QueueState.Entry(offset: item.offset, keyHash: policy.hash(of: item.record.key), phase: .blocked)
        admissionsOwed -= 1
        if hasRoom, !isBlocked(entry, state, records) { return append(lease(item, as: entry)) }
        // Version 0.4.0 takes one record of a run in each deal, which suits only records of one key.
        guard entry.keyHash != 0, window.last?.isContinued(by: entry) == true else { return keep(entry) }
        window[window.count - 1].count += 1
    }

    private func isBlocked(_ entry: QueueState.Entry, _ state: QueueState, _ records: QueueRecords) -> Bool {
        guard entry.keyHash != 0 else { return false }
        return busyKeys.contains(entry.keyHash) && !continuesRun(entry)
            || records.shelves.predecessor(of: entry, in: state) != nil
    }

    /// A message that goes alone would go to another claim. Blocked records share an entry, and each needs a place when it is leased.
    private func continuesRun(_ entry: QueueState.Entry) -> Bool {
        runKeys[entry.keyHash] != nil && (!goesAlone(entry) || QueueMutation.queueSuspectSplitsRun.isOn)
            && (entry.count == 1 || window.count + unvisited < policy.windowMax)
    }

    /// Gives an entry's first record to the current claim, and returns its entry for the window.
    private mutating func lease(_ item: QueueRecords.Item, as entry: QueueState.Entry) -> QueueState.Entry {
        let (claim, isAlone) = (claims[current], goesAlone(entry))
        var leased = entry
        (leased.phase, leased.count, leased.attempt) = (
            .leased, 1, min(entry.attempt, QueuePolicy.unlimitedAttempts - 2) + 1
        )
        leased.token =
            isAlone ? QueueToken.alone(claim.token) : entry.crashes > 0 ? QueueToken.crashed(claim.token) : claim.token
        leased.dueMs = nowMs + min(claim.ackWaitMs, policy.runMsMax ?? .max)
        // Without an ack wait the message is ready at once, also for a client whose clock is behind.
        if claim.ackWaitMs == 0 { (leased.dueMs, nextDueMs) = (0, nowMs) }
        if entry.keepsFailing, !QueueMutation.queueRepeatsStarveNewRecords.isOn { admissionsOwed += 1 }
        if claim.batching.perKeyMax > 1, entry.keyHash != 0 {
            let left = (runKeys[entry.keyHash] ?? claim.batching.perKeyMax) - 1
            runKeys[entry.keyHash] = left > 0 ? left : nil
        }
        while handouts.count <= current { handouts.append([]) }
        let delivery = QueueDelivery(offset: item.offset, token: leased.token)
        let earlierMs = entry.attempt > 0 ? QueueToken.deliveredMs(entry.token, nowMs: nowMs) : nil
        handouts[current].append(
            QueueHandout(
                delivery: delivery, attempt: Int(leased.attempt), record: item.record,
                earliestKnownMs: earlierMs ?? QueueToken.deliveredMs(leased.token, nowMs: nowMs) ?? nowMs))
        bytes += item.bytes
        if isAlone || handouts[current].count >= claim.count || bytes >= claim.bytes { endClaim() }
        return leased
    }

    /// Keeps an entry that this deal has not leased, which ends the run of its key.
    private mutating func keep(_ entry: QueueState.Entry) {
        guard entry.count > 0 else { return }
        if !runKeys.isEmpty { runKeys[entry.keyHash] = nil }
        append(entry)
    }

    private mutating func append(_ entry: QueueState.Entry) {
        window.append(entry)
        if entry.dueMs > nowMs { nextDueMs = min(nextDueMs ?? .max, entry.dueMs) }
        if entry.keyHash != 0, !(QueueMutation.queueDelayFreesKey.isOn && entry.phase == .delayed) {
            busyKeys.insert(entry.keyHash)
        }
    }
}
