import QueueCore
import Wire

/// This replica's copy of a due timer. It may be outdated, so the transaction that fires it checks its version.
struct DueTimer {
    enum Content {
        case record(TimerID, dueMs: UInt64, WaitingRecord)
        case schedule(StoredSchedule)
    }

    let key: Key
    let version: Ballot
    let content: Content

    /// Nil if the register has an unknown form.
    init?(_ key: Key, _ cell: Cell) {
        (self.key, version) = (key, cell.version)
        guard case .value(let bytes) = cell.content, let name = TimerKey(key) else { return nil }
        if case .record(let topic, let dueMs, let id) = name {
            guard let waiting = try? WaitingRecord(bytes) else { return nil }
            content = .record(TimerID(topic: topic, id), dueMs: dueMs, waiting)
        } else {
            guard let schedule = try? StoredSchedule(bytes) else { return nil }
            content = .schedule(schedule)
        }
    }

    /// The timer's own keys, which the transaction that fires it changes.
    var keys: [Key] {
        if case .record(let id, _, let waiting) = content, waiting.hasPointer { [key, id.pointer] } else { [key] }
    }

    var topic: String {
        switch content {
        case .record(let id, _, _): id.topic
        case .schedule(let schedule): schedule.topic
        }
    }
}

/// A node's position in its own copy of one lane. It decides which timers the node fires, and when it reads again.
///
/// The replicas of a timer have an order, and the first one fires it. Another one takes over when its oldest timer does not change, since
/// the first may have missed the write. Lateness alone is no reason, or all replicas would compete for a backlog.
struct TimerLane {
    private struct Entry {
        let key: Key
        let accepted: AcceptedCell
        let dueMs: UInt64
        /// How long this node leaves the timer to others.
        let patienceMs: UInt64
    }

    /// Measures how long the first of some entries has stayed the same.
    private struct Stall {
        private var first: (key: Key, ballot: Ballot, sinceMs: UInt64)?

        mutating func exceedsPatience(_ entry: Entry?, plusMs: UInt64, nowMs: UInt64) -> Bool {
            if first?.key != entry?.key || first?.ballot != entry?.accepted.ballot {
                first = entry.map { ($0.key, $0.accepted.ballot, nowMs) }
            }
            guard let first, let entry else { return false }
            return nowMs - first.sinceMs >= entry.patienceMs + plusMs
        }
    }

    let prefix: Key
    private let part: TimerPart
    /// No key up to this one needs firing, so each tombstone is read once.
    private var position: [UInt8]
    /// No timer is due before this time; nil if the lane has none.
    private var dueMs: UInt64?
    /// By the monotonic clock.
    private var pausedUntilMs: UInt64 = 0
    private var pageKeys = 0
    private var stall = Stall()
    private var isTakingOver = false
    private var hasBacklog = false
    private var failures: UInt64 = 0
    /// Each failure halves the rounds and each success doubles them, so that an overloaded cluster still commits some.
    private var halvings = 0
    /// Grows while takeovers only meet a slow node's work, which they would slow further.
    private var extraPatienceMs: UInt64 = 0
    /// The time of the oldest due timer at the last read.
    private var oldestDueMs: UInt64?
    /// Whether it has passed over a timer whose keys neither it nor a peer reaches. Such a timer would fail every round that it is in.
    private(set) var hasPassedTimers = false
    /// Why the last round failed.
    private(set) var failure: ErrorMessage?

    init(_ prefix: Key, _ part: TimerPart) {
        (self.prefix, self.part, position) = (prefix, part, prefix.bytes + [.max])
    }

    var isEmpty: Bool { dueMs == nil }

    /// How late the oldest due timer of the last read is.
    func overdueMs(_ context: NodeContext) -> UInt64 {
        let nowMs = part.nowMs(context)
        return nowMs - min(nowMs, oldestDueMs ?? nowMs)
    }

    /// This replica has no delayed record of the lane with an earlier time.
    var earliestRecordMs: UInt64? { prefix.bytes.starts(with: TimerKey.recordPrefix) ? dueMs : nil }

    /// Makes the next read include a key, or the whole lane if the key is its prefix.
    mutating func rewind(to key: Key) {
        let keyDueMs = TimerKey.dueMs(of: key)
        dueMs = min(dueMs ?? .max, keyDueMs ?? 0)
        guard !position.lexicographicallyPrecedes(key.bytes) else { return }
        position = keyDueMs == nil ? [] : key.bytes.dropLast()
    }

    /// Milliseconds until the next read. The time of day may jump, so this is at most an idle tick.
    func waitMs(_ context: NodeContext) -> UInt64 {
        let untilDue = max(dueMs ?? 0, horizonMs(context)) - horizonMs(context)
        return min(max(untilDue, max(pausedUntilMs, context.nowMs) - context.nowMs), context.limits.idleTickMs)
    }

    func query(_ limits: CoreLimits.Timers) -> RegisterQuery {
        RegisterQuery(
            .keys(prefix: prefix.bytes, after: position, isDescending: false),
            limit: min(max(pageKeys, limits.pageKeys.lowerBound), limits.pageKeys.upperBound),
            bytesMax: limits.pageBytes)
    }

    /// Takes the page of `query`. Returns the timers to fire, and the keys that are passed over because they cannot be decoded.
    mutating func select(from page: RegisterPage, _ context: NodeContext) -> (due: [DueTimer], unreadable: [Key]) {
        let limits = context.limits.timers
        var (entries, unreadable) = ([Entry](), [Key]())
        var laterMs: UInt64?
        let (division, horizonMs) = (TimerDivision(context), horizonMs(context))
        pageKeys = 0
        for item in page.items {
            guard let accepted = item.state.accepted else { continue }
            let timeMs = Self.dueMs(of: item.key, accepted.cell)
            guard timeMs <= horizonMs else {
                laterMs = timeMs
                break
            }
            pageKeys += 2
            if accepted.cell.content != .tombstone,
                TimerPart(of: item.key, accepted.cell, among: division) == part,
                let rank = rank(for: item.key, context)
            {
                if entries.isEmpty, DueTimer(item.key, accepted.cell) == nil {
                    unreadable.append(item.key)
                } else if Self.isOutOfReach(item.key, accepted.cell, context) {
                    hasPassedTimers = true
                } else {
                    entries.append(
                        Entry(key: item.key, accepted: accepted, dueMs: timeMs, patienceMs: rank * limits.patienceMs))
                }
            }
            if entries.isEmpty { position = item.key.bytes }
        }
        let isCut = laterMs == nil && page.hasMore
        oldestDueMs = entries.first?.dueMs
        dueMs = oldestDueMs ?? (isCut ? TimerKey.dueMs(of: Key(position)) ?? 0 : laterMs)
        if entries.isEmpty { (failure, failures) = (nil, 0) }
        if overdueMs(context) < limits.patienceMs { extraPatienceMs = 0 }
        let chosen = choose(among: entries, context)
        let countMax = max(1, limits.roundTimersMax >> halvings)
        hasBacklog = isCut || chosen.count > countMax
        // Watching another node's backlog reads at most four keys per millisecond.
        let watchMs = chosen.isEmpty ? UInt64(entries.count { $0.patienceMs > 0 } / 4) : 0
        pausedUntilMs = isCut && entries.isEmpty ? 0 : context.nowMs + max(limits.pauseMs, watchMs)
        return (chosen.prefix(countMax).compactMap { DueTimer($0.key, $0.accepted.cell) }, unreadable)
    }

    mutating func endRound(failure: ErrorMessage?, hadConflict: Bool, _ context: NodeContext) {
        self.failure = failure
        let limits = context.limits.timers
        // Smaller rounds would hold only the timers of an unavailable partition, which are the oldest.
        let isOutage = failure?.code == .noQuorum && context.mayBePartlyDown
        halvings = failure == nil || isOutage ? max(halvings - 1, 0) : min(halvings + 1, 6)
        if hadConflict || failure != nil {
            (isTakingOver, stall) = (false, Stall())
            // A conflict may only be a cancellation, and many of those must not add up to seconds.
            let extraMsMax = failure == nil ? limits.pauseMs : 2 * context.limits.operationTimeoutMs
            extraPatienceMs = min(2 * extraPatienceMs + limits.pauseMs, extraMsMax)
        } else {
            extraPatienceMs = 0
        }
        guard failure != nil else {
            failures = 0
            if hasBacklog { pausedUntilMs = 0 }
            return
        }
        let pauses = limits.retryPauseMs
        pausedUntilMs = context.nowMs + min(pauses.lowerBound << min(failures, 16), pauses.upperBound)
        (pageKeys, failures) = (isOutage ? pageKeys : 0, failures + 1)
    }

    private mutating func choose(among entries: [Entry], _ context: NodeContext) -> [Entry] {
        let oldest = entries.first { $0.patienceMs > 0 }
        func isLate(_ entry: Entry) -> Bool { entry.dueMs + entry.patienceMs <= part.nowMs(context) }
        let isStalled = stall.exceedsPatience(oldest, plusMs: extraPatienceMs, nowMs: context.nowMs)
        isTakingOver = (isStalled || isTakingOver) && oldest.map(isLate) == true && !TimerMutation.noTimerTakeover.isOn
        return entries.filter { $0.patienceMs == 0 || isTakingOver && isLate($0) }
    }

    /// The available replicas that precede this node; nil if it is no replica. The order depends only on the lane, which keeps
    /// batches large.
    private func rank(for key: Key, _ context: NodeContext) -> UInt64? {
        func weight(_ node: NodeID) -> UInt64 {
            var random = SplitMix64(seed: prefix.token ^ node.rawValue)
            return random.next()
        }
        let (nodes, own) = (context.replicaSet(of: key).nodes, context.identity.id)
        guard nodes.contains(own) else { return nil }
        return UInt64(nodes.count { weight($0) < weight(own) && context.peers.isAvailable($0) })
    }

    private static func isOutOfReach(_ key: Key, _ cell: Cell, _ context: NodeContext) -> Bool {
        guard context.hasLostPeers else { return false }
        let keys = DueTimer(key, cell)?.keys ?? [key]
        return keys.contains(where: context.isOutOfReach)
            && (context.detour(to: keys) == nil || LinkMutation.timerPassedDespitePeer.isOn)
    }

    private func horizonMs(_ context: NodeContext) -> UInt64 {
        part.nowMs(context) + (TimerMutation.timerFiresEarly.isOn ? 100 : 0)
    }

    private static func dueMs(of key: Key, _ cell: Cell) -> UInt64 {
        if let dueMs = TimerKey.dueMs(of: key) { return dueMs }
        guard case .schedule(let schedule)? = DueTimer(key, cell)?.content else { return 0 }
        return schedule.nextMs ?? .max
    }
}
