package import Wire

/// One pass over a partition's window and its new records, which serves claims in their order.
///
/// Deadlines, delays and retention take effect only here, so a queue needs no timer in the cluster.
package struct QueueDeal: Sendable {
    /// The messages of the first claims. Claims beyond these got none.
    package private(set) var handouts: [[QueueHandout]] = []
    /// Dead letters that the dealing client must publish.
    package private(set) var letters: [QueueLetter] = []
    /// The first offset whose record was needed and not at hand.
    package private(set) var missing: Offset?
    /// The earliest time at which a deadline or a delay ends.
    package private(set) var nextDueMs: UInt64?

    private let claims: [QueueClaim]
    private let policy: QueuePolicy
    private let nowMs: UInt64
    /// The claim being served, and the bytes that it has got.
    private var current = 0
    private var bytes = 0
    /// Hashes of the keys that have an unsettled record before the present one.
    private var busyKeys: Set<UInt32> = []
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
        guard !claims.isEmpty else { return }
        window.reserveCapacity(state.window.count + claims[0].count)
        for entry in state.window { revisit(entry, &state, records) }
        admitNewRecords(&state, records)
        state.window = window
        window = []
        busyKeys = []
    }

    private mutating func revisit(_ entry: QueueState.Entry, _ state: inout QueueState, _ records: QueueRecords) {
        var entry = entry
        if entry.isHeld(atMs: nowMs), !(QueueMutation.queueIgnoresDeadline.isOn && entry.phase == .leased) {
            return keep(entry)
        }
        if entry.offset < records.firstOffset {
            if entry.phase == .dying { state.setReason(nil, at: entry.offset) }
            state.lost += entry.dropRecords(before: records.firstOffset)
            guard entry.count > 0 else { return }
        }
        let isSpent = entry.attempt >= policy.attemptsMax && !QueueMutation.queueTimeoutsAreFree.isOn
        if entry.phase == .dying || isSpent {
            let reason = "the last attempt was not acknowledged before its deadline"
            letters.append(state.condemn(&entry, reason: reason, policy, nowMs: nowMs))
            return keep(entry)
        }
        guard hasRoom, entry.phase != .delayed || entry.dueMs <= nowMs, !isBusy(entry.keyHash) else {
            return keep(entry)
        }
        while entry.count > 0 {
            guard let cached = records.records(from: entry.offset) else {
                missing = missing ?? entry.offset
                break
            }
            // Offsets without a record were compacted: a later record of their key has replaced them.
            _ = entry.dropRecords(before: cached.items.first?.offset ?? cached.end)
            guard entry.count > 0, let item = cached.items.first else { continue }
            lease(item, keyHash: entry.keyHash, attempt: entry.attempt + 1)
            _ = entry.dropRecords(before: item.offset + 1)
            break
        }
        keep(entry)
    }

    private mutating func admitNewRecords(_ state: inout QueueState, _ records: QueueRecords) {
        if state.next < records.firstOffset {
            if !QueueMutation.queueLossUncounted.isOn { state.lost += records.firstOffset - state.next }
            state.next = records.firstOffset
        }
        if QueueMutation.queueBlocksBehindHead.isOn, !window.isEmpty { return }
        while canAdmit {
            guard let cached = records.records(from: state.next) else {
                missing = missing ?? state.next
                return
            }
            for item in cached.items {
                guard canAdmit else { return }
                admit(item)
                state.next = item.offset + 1
            }
            state.next = cached.end
        }
    }

    private var canAdmit: Bool { hasRoom && window.count < policy.windowMax }

    private mutating func admit(_ item: QueueRecords.Item) {
        var keyHash: UInt32 = 0
        // The high bits, because the low ones choose the partition and so are alike within one.
        if policy.isOrdered, let key = item.record.key { keyHash = max(1, UInt32(XXH64.hash(key) >> 32)) }
        guard isBusy(keyHash) else { return lease(item, keyHash: keyHash, attempt: 1) }
        if let last = window.last, last.phase == .blocked, last.keyHash == keyHash, last.end == item.offset {
            window[window.count - 1].count += 1
        } else {
            keep(QueueState.Entry(offset: item.offset, keyHash: keyHash, phase: .blocked))
        }
    }

    private func isBusy(_ keyHash: UInt32) -> Bool { keyHash != 0 && busyKeys.contains(keyHash) }

    private mutating func lease(_ item: QueueRecords.Item, keyHash: UInt32, attempt: UInt16) {
        let claim = claims[current]
        keep(
            QueueState.Entry(
                offset: item.offset, token: claim.token, dueMs: nowMs + claim.ackWaitMs, keyHash: keyHash,
                attempt: attempt, phase: .leased))
        if handouts.count == current { handouts.append([]) }
        handouts[current].append(QueueHandout(offset: item.offset, attempt: Int(attempt), record: item.record))
        bytes += item.bytes
        if handouts[current].count >= claim.count || bytes >= claim.bytes {
            current += 1
            bytes = 0
        }
    }

    private mutating func keep(_ entry: QueueState.Entry) {
        guard entry.count > 0 else { return }
        window.append(entry)
        if entry.dueMs > nowMs { nextDueMs = min(nextDueMs ?? .max, entry.dueMs) }
        if entry.keyHash != 0, !(QueueMutation.queueDelayFreesKey.isOn && entry.phase == .delayed) {
            busyKeys.insert(entry.keyHash)
        }
    }
}
