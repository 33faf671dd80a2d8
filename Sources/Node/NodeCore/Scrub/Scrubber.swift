import Wire

/// The offsets that a replica's log holds.
struct StoredLog {
    let id: PartitionID
    let offsets: Range<Offset>
}

/// Reads everything that the node stores, a slice at a time, so that damage is found while other replicas still have good copies.
/// The store verifies the checksums. The scrubber only reports what fails to the parts that repair it.
struct Scrubber {
    private let limits: CoreLimits.Scrub
    /// When the stored record is read, by the monotonic clock.
    private let loadMs: UInt64
    /// Nil until the stored one was read or an operator has begun a scrub.
    private var record: ScrubRecord?
    private var saved: ScrubRecord?
    private var nextSaveMs: UInt64 = 0
    private var budget: TokenBucket
    /// Whether an operator waits for the present scrub, which is then not paced.
    private var isOrdered = false
    private var failedAttempts = 0
    private var resumeMs: UInt64 = 0
    /// Bytes that the present or last scrub has read since the node's start.
    private var bytesRead: UInt64 = 0
    /// Logs and indexes that it had to skip because of I/O errors.
    private var skipped: UInt64 = 0
    private var completed: UInt64 = 0

    /// What a register costs the budget at least, for the event loop's time and for its older versions.
    private static let registerCostBytes = 4_096

    init(_ context: NodeContext) {
        limits = context.limits.scrub
        loadMs = context.nowMs + limits.startDelayMs + context.identity.id.rawValue % max(limits.startDelayMs, 1)
        budget = TokenBucket(perSecond: limits.bytesPerSecond)
    }

    var isRunning: Bool { record?.position != nil }

    /// The partition from which on `tick` needs the first stored log; nil while no logs are read.
    var nextPartition: PartitionID? { if case .log(let id, _, _)? = record?.position { id } else { nil } }

    /// Begins a scrub at full speed, unless one that an operator asked for is under way.
    mutating func beginForOperator(_ context: NodeContext) {
        guard !isOrdered else { return }
        begin(context)
        isOrdered = true
    }

    /// Reads at most one slice. `hasDamage` says that damaged batches wait for their repair.
    mutating func tick(nextLog: StoredLog?, hasDamage: Bool, _ context: inout NodeContext) {
        if let position = record?.position {
            budget.refill(nowMs: Int64(context.nowMs))
            guard isOrdered || budget.hasTokens, context.nowMs >= resumeMs else { return }
            switch position {
            case .log(let id, let next, let end):
                let isEntered = nextLog?.id == id
                scrub(nextLog, from: isEntered ? next : 0, end: isEntered ? end : nil, &context)
            case .registers(let walk, let after): scrub(walk, after: after, &context)
            }
        } else if limits.intervalMs > 0, context.nowMs >= loadMs {
            beginIfDue(&context)
        }
        save(hasDamage: hasDamage, context)
    }

    private mutating func beginIfDue(_ context: inout NodeContext) {
        if record == nil {
            guard context.isLoaded(.register(ScrubRecord.key), orPark: .job(.scrub)) else { return }
            record = ScrubRecord(store: context.store)
            saved = record
        }
        guard let beganMs = record?.beganMs, !isRunning else { return }
        // A start far in the future was stamped by a wrong clock.
        let distanceMs = max(beganMs, context.wallMs) - min(beganMs, context.wallMs)
        if distanceMs >= limits.intervalMs { begin(context) }
    }

    private mutating func begin(_ context: NodeContext) {
        record = ScrubRecord(beganMs: context.wallMs, position: .start)
        (bytesRead, skipped, failedAttempts) = (0, 0, 0)
        nextSaveMs = context.nowMs + limits.saveMs
    }

    /// The list of damaged batches is in memory only. While there are any, the stored record makes a restarted node scrub again.
    private mutating func save(hasDamage: Bool, _ context: NodeContext) {
        guard let record, limits.intervalMs > 0 else { return }
        let wanted = hasDamage || context.store.hasDamagedRanges ? ScrubRecord() : record
        guard wanted != saved, wanted.position == nil || context.nowMs >= nextSaveMs,
            context.store.readOnlyReason == nil
        else { return }
        _ = context.store.apply(wanted.entry)
        saved = wanted
        nextSaveMs = context.nowMs + limits.saveMs
    }

    private mutating func scrub(_ log: StoredLog?, from next: Offset, end: Offset?, _ context: inout NodeContext) {
        guard let log, !Mutation.scrubSkipsLogs.isOn else { return move(to: .registers(.tokens, after: nil)) }
        let (from, end) = (max(next, log.offsets.lowerBound), min(end ?? .max, log.offsets.upperBound))
        var reached = end
        if from < end {
            let read = StoreRead.batches(log.id, from: from, limit: end, bytesMax: limits.sliceBytes, isScrub: true)
            guard context.isLoaded(read, orPark: .job(.scrub)) else { return }
            do throws(StoreError) {
                let batches = try context.store.batches(log.id, from: from, limit: end, bytesMax: limits.sliceBytes)
                let bytes = batches.reduce(0) { $0 + $1.encodedCount }
                account(bytes: bytes, cost: bytes)
                reached = batches.last?.endOffset ?? end
            } catch {
                if case .corruptBatches(let detail, let offsets) = error {
                    context.post(.damagedBatches(log.id, offsets, detail))
                    reached = offsets.upperBound
                } else if retries(after: error, &context) {
                    return
                }
            }
        }
        let following = PartitionID(topic: log.id.topic, index: log.id.index + 1)
        move(to: reached < end ? .log(log.id, next: reached, end: end) : .log(following, next: 0, end: nil))
    }

    private mutating func scrub(_ walk: ScrubPosition.RegisterWalk, after: Key?, _ context: inout NodeContext) {
        var query = RegisterQuery(walk.resumed(after: after), limit: limits.sliceKeys, bytesMax: limits.sliceBytes)
        (query.isScrub, query.omitsValues) = (true, walk == .tokens)
        guard context.isLoaded(.registers(query), orPark: .job(.scrub)) else { return }
        do throws(StoreError) {
            let page = try context.store.registers(query)
            let bytes = page.items.reduce(0) { $0 + $1.key.bytes.count + ($1.state.accepted?.cell.contentBytes ?? 0) }
            account(bytes: bytes, cost: bytes + page.items.count * Self.registerCostBytes)
            if page.hasMore, let last = page.items.last { return move(to: .registers(walk, after: last.key)) }
        } catch {
            if case .corrupt(_, let key?) = error {
                // No other node has a copy of a local register. Its owner drops or rewrites it.
                if !key.isLocal { _ = context.noticeDamage(error) }
                return move(to: .registers(walk, after: key))
            }
            if retries(after: error, &context) { return }
        }
        if let following = ScrubPosition.RegisterWalk(rawValue: walk.rawValue + 1) {
            return move(to: .registers(following, after: nil))
        }
        move(to: nil)
        isOrdered = false
        completed += 1
    }

    private mutating func move(to position: ScrubPosition?) {
        record?.position = position
        failedAttempts = 0
    }

    private mutating func account(bytes: Int, cost: Int) {
        bytesRead += UInt64(bytes)
        if !isOrdered { budget.spend(Double(cost)) }
    }

    /// Returns true if a failed read is to be repeated, and false if the rest of its log or index is to be skipped.
    private mutating func retries(after error: StoreError, _ context: inout NodeContext) -> Bool {
        context.counters[.storeErrors] += 1
        failedAttempts += 1
        resumeMs = context.nowMs + limits.retryPauseMs.lowerBound
        guard failedAttempts >= limits.readAttemptsMax else { return true }
        skipped += 1
        context.note(.error, "\(context.identity.name)'s scrub skips data that it cannot read: \(error)")
        return false
    }

    var statistics: [NodeStatistics.Item] {
        [
            Statistic.scrubRunning.item(isRunning ? 1 : 0),
            Statistic.scrubReadBytes.item(bytesRead),
            Statistic.scrubUnreadableParts.item(skipped),
            Statistic.scrubRuns.item(completed),
        ]
    }
}
