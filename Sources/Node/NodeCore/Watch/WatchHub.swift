import DequeModule
import Wire

/// A coordinator's side of watches. Members say which keys have changed; each such key is read at a quorum, so what is
/// reported is what a majority holds, and a key never goes back: the versions of values that were chosen only grow.
///
/// A position is a moment of this node. Coming from another node, from before a restart, or from longer ago than what is
/// kept, it begins with a scan of everything, deletions included; when even these may be gone, with a reset. So does a position
/// of a node outside the ring: it may be of another cluster, whose later keys a restored one has never had.
struct WatchHub {
    let limits: CoreLimits.Watches
    var counters = CoreCounters.Watches()
    /// By prefix.
    var watches: [[UInt8]: Watch] = [:]
    var nextWatchTickMs: UInt64 = 0
    /// Bytes of the values that were found since all watches were last measured.
    private var unmeasuredBytes = 0

    init(limits: CoreLimits.Watches) { self.limits = limits }

    /// A client asks what has changed.
    mutating func watch(_ request: WatchRequest, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext)
    {
        guard let ring = context.ring, !ring.members.isEmpty else {
            return context.refuse(channel, id, .noRing, "\(context.identity.name) has no ring yet")
        }
        guard let watch = watch(of: request.prefix, &context) else {
            return context.refuseAsOverloaded(channel, id, "\(limits.watchesMax) prefixes are watched already")
        }
        watch.usedMs = context.nowMs
        guard watch.waiters.count + watch.starters.count < limits.watchWaitersMax else {
            return context.refuseAsOverloaded(
                channel, id, "\(limits.watchWaitersMax) requests wait for this prefix already")
        }
        guard watch.since != nil else {
            watch.starters.append((channel, id, request))
            return
        }
        begin(watch, request, channel, id, &context)
    }

    private mutating func watch(of prefix: [UInt8], _ context: inout NodeContext) -> Watch? {
        if let watch = watches[prefix] { return watch }
        guard watches.count < limits.watchesMax else { return nil }
        let watch = Watch(prefix: prefix, nowMs: context.nowMs)
        watches[prefix] = watch
        keepSubscribed(watch, &context)
        return watch
    }

    private mutating func begin(
        _ watch: Watch, _ request: WatchRequest, _ channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard let since = watch.since else { return }
        let position = request.position
        if let position, position.node == context.identity.id, position.after == nil, position.time >= since {
            return answer(
                watch,
                Watch.Waiter(
                    channel: channel, request: id, time: position.time,
                    untilMs: context.nowMs + UInt64(request.waitMs)), &context)
        }
        // A scan begins, or goes on.
        var isReset = false
        var from = WatchPosition(time: context.stamp(), after: [], node: context.identity.id)
        if let position, position.node != context.identity.id, context.ring?.member(position.node) == nil {
            isReset = true
        } else if let position, position.after != nil {
            from = position
        } else if let position, position.time.milliseconds + context.limits.graceMs / 2 < context.wallMs {
            isReset = true
        }
        let scan = ScanRequest(
            prefix: request.prefix, after: from.after ?? [], limit: UInt32(WireLimits.scanItemsMax), keysOnly: false)
        context.start(
            .scan(scan), key: Key(request.prefix),
            for: .watchPage(
                WatchPage(prefix: request.prefix, channel: channel, request: id, from: from, isReset: isReset)))
    }

    /// A page of a scan is here.
    mutating func watchPageListed(_ page: WatchPage, _ result: OperationResult, _ context: inout NodeContext) {
        switch result {
        case .scanned(let answer):
            if let watch = watches[page.prefix] {
                for item in answer.items {
                    noteExpiry(watch, item.key, item.cell, context)
                    // What was found since the scan began must not be reported behind it when it is older.
                    if watch.holds(item.key), watch.since != nil {
                        let now = context.stamp()
                        _ = watch.found(item.key, item.cell, at: now, statesMax: context.limits.watchStatesMax)
                        fitIntoShare(afterAdding: item.cell, &context)
                    }
                }
            }
            var position = page.from
            position.after = answer.resumeAfter
            context.reply(
                page.channel, page.request,
                .watchAnswer(WatchAnswer(isReset: page.isReset, items: answer.items, position: position)))
        case .failed(let code, let detail): context.refuse(page.channel, page.request, code, detail)
        default: context.refuse(page.channel, page.request, .internalError, "a scan got an unexpected answer")
        }
    }

    /// Answers a waiter, or lets it wait.
    private mutating func answer(_ watch: Watch, _ waiter: Watch.Waiter, _ context: inout NodeContext) {
        let (items, upTo) = watch.states(
            after: waiter.time, now: context.stamp(), itemsMax: WireLimits.scanItemsMax,
            bytesMax: context.limits.memory.pageBytes)
        guard !items.isEmpty || context.nowMs >= waiter.untilMs else {
            watch.waiters.append(waiter)
            return
        }
        counters.watchEvents += UInt64(items.count)
        context.reply(
            waiter.channel, waiter.request,
            .watchAnswer(
                WatchAnswer(
                    isReset: false, items: items,
                    position: WatchPosition(time: upTo, after: nil, node: context.identity.id))))
    }

    // MARK: Changes

    /// A replica reports changed keys.
    mutating func receive(_ changed: ChangedKeys, _ context: inout NodeContext) {
        for watch in watches.values where watch.since != nil {
            for key in changed.keys
            where key.bytes.starts(with: watch.prefix) && (watch.prefix.first == 0 || !key.isSystem) {
                watch.touch(key)
            }
            if watch.dirty.count > context.limits.watchStatesMax {
                // More than can be reported one by one: a scan is cheaper.
                restart(watch, &context)
            }
            readDirty(watch, &context)
        }
    }

    private mutating func readDirty(_ watch: Watch, _ context: inout NodeContext) {
        while watch.reading.count < limits.watchReadsMax, let key = watch.dirty.popFirst() {
            guard watch.reading[key] == nil else { continue }
            watch.reading[key] = false
            context.start(.read(.quorum), key: key, for: .watchKey(watch.prefix, key))
        }
    }

    /// A changed key has been read.
    mutating func watchKeyRead(_ prefix: [UInt8], _ key: Key, _ result: OperationResult, _ context: inout NodeContext) {
        guard let watch = watches[prefix], let again = watch.reading.removeValue(forKey: key) else { return }
        switch result {
        case .read(let accepted):
            if let cell = accepted?.cell, watch.since != nil {
                let now = context.stamp()
                let judged = cell.judged(atMs: now.milliseconds)
                noteExpiry(watch, key, judged, context)
                if watch.found(key, judged, at: now, statesMax: context.limits.watchStatesMax) {
                    answer(watch, &context)
                    fitIntoShare(afterAdding: judged, &context)
                }
            }
            if again {
                watch.touch(key)
            } else if !watch.isComplete {
                watch.recheck.append((context.nowMs + limits.watchRecheckMs, key))
            }
        default:
            // No quorum at the moment.
            watch.recheck.append((context.nowMs + limits.watchRecheckMs, key))
        }
        readDirty(watch, &context)
    }

    /// Halves the largest watch until all fit into their share of memory, which they exceed by a sixteenth and one value at most.
    private mutating func fitIntoShare(afterAdding cell: Cell, _ context: inout NodeContext) {
        let bytesMax = context.limits.memory.watchBytesMax
        unmeasuredBytes += cell.contentBytes
        guard unmeasuredBytes > bytesMax / 16 else { return }
        unmeasuredBytes = 0
        while valueBytes > bytesMax {
            let largest = watches.values.max { a, b in
                a.valueBytes == b.valueBytes
                    ? a.prefix.lexicographicallyPrecedes(b.prefix) : a.valueBytes < b.valueBytes
            }
            guard let largest else { return }
            // A request that waits is not checked against `since` again, so it must get its states first.
            answer(largest, &context)
            let keptBytes = largest.valueBytes / 2
            while largest.valueBytes > keptBytes { largest.dropOldest() }
        }
    }

    private var valueBytes: Int { watches.values.reduce(0) { $0 + $1.valueBytes } }

    private func noteExpiry(_ watch: Watch, _ key: Key, _ cell: Cell, _ context: NodeContext) {
        if let expiry = cell.expiryMs, case .value = cell.content {
            if watch.expiring.count < context.limits.watchStatesMax || watch.expiring[key] != nil {
                watch.expiring[key] = expiry
            }
        } else {
            watch.expiring[key] = nil
        }
    }

    private mutating func answer(_ watch: Watch, _ context: inout NodeContext) {
        let waiting = watch.waiters
        watch.waiters = []
        for waiter in waiting { answer(watch, waiter, &context) }
    }

    // MARK: Time, members and channels

    /// When `tickWatches` has work next.
    var nextTickMs: UInt64 { watches.isEmpty ? .max : nextWatchTickMs }

    mutating func tickWatches(_ context: inout NodeContext) {
        guard !watches.isEmpty, context.nowMs >= nextWatchTickMs else { return }
        nextWatchTickMs = context.nowMs + limits.watchTickMs
        for prefix in watches.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            guard let watch = watches[prefix] else { continue }
            if !watch.waiters.isEmpty || !watch.starters.isEmpty { watch.usedMs = context.nowMs }
            if context.nowMs >= watch.usedMs + limits.watchIdleMs {
                watches[prefix] = nil
                continue
            }
            keepSubscribed(watch, &context)
            if watch.waiters.contains(where: { $0.untilMs <= context.nowMs }) { answer(watch, &context) }
            while let first = watch.recheck.first, first.atMs <= context.nowMs {
                watch.recheck.removeFirst()
                watch.touch(first.key)
            }
            let now = context.clock.latest.milliseconds
            for (key, expiry) in watch.expiring where expiry <= now {
                watch.expiring[key] = nil
                watch.touch(key)
            }
            readDirty(watch, &context)
        }
    }

    /// Asks all members to report their changes, now and again.
    private mutating func keepSubscribed(_ watch: Watch, _ context: inout NodeContext) {
        guard let ring = context.ring, !watch.isSubscribing, context.nowMs >= watch.nextSubscribeMs else { return }
        watch.isSubscribing = true
        watch.nextSubscribeMs = context.nowMs + context.limits.subscriptionMs / 3
        context.start(
            .fanOut(.subscribe(Subscribe(prefix: watch.prefix)), ReplicaSet(allOf: ring)), key: Key(watch.prefix),
            for: .watchSubscribe(watch.prefix))
    }

    /// Enough members have answered, or cannot.
    mutating func watchSubscribed(_ prefix: [UInt8], _ result: OperationResult, _ context: inout NodeContext) {
        guard let watch = watches[prefix] else { return }
        watch.isSubscribing = false
        guard case .answers(let answers) = result, let ring = context.ring else {
            // Not for long: what is not reported meanwhile would be missed.
            watch.nextSubscribeMs = context.nowMs + limits.watchRecheckMs
            return
        }
        var known: UInt64 = 0
        for (index, answer) in answers.enumerated() {
            if case .subscribed(let subscribed)? = answer, subscribed.wasKnown { known |= 1 << UInt64(index) }
        }
        watch.isComplete = known == ReplicaSet(allOf: ring).all
        if watch.since != nil, !ReplicaSet(allOf: ring).isQuorum(known) { restart(watch, &context) }
        guard watch.since == nil else { return }
        watch.since = context.stamp()
        let starters = watch.starters
        watch.starters = []
        for starter in starters { begin(watch, starter.body, starter.channel, starter.request, &context) }
    }

    /// What was kept may have holes: everybody begins with a scan.
    private mutating func restart(_ watch: Watch, _ context: inout NodeContext) {
        let waiting = watch.waiters
        watch.waiters = []
        watch.reset()
        for waiter in waiting {
            // Asked again from where they were, they find that this is too long ago.
            context.reply(
                waiter.channel, waiter.request,
                .watchAnswer(
                    WatchAnswer(
                        isReset: false, items: [],
                        position: WatchPosition(time: waiter.time, after: nil, node: context.identity.id))))
        }
    }

    /// The ring has changed: other members have to be asked.
    mutating func restartWatches(_ context: inout NodeContext) {
        for prefix in watches.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            if let watch = watches[prefix] { restart(watch, &context) }
        }
    }

    mutating func forgetWatchers(of channel: ChannelID) {
        for watch in watches.values {
            watch.waiters.removeAll { $0.channel == channel }
            watch.starters.removeAll { $0.channel == channel }
        }
    }
}

/// A page of a scan that begins a watch.
struct WatchPage {
    let prefix: [UInt8]
    let channel: ChannelID
    let request: RequestID
    /// The position that the page goes on from.
    let from: WatchPosition
    let isReset: Bool
}

extension WatchHub {
    /// How much is watched.
    var gauges: [NodeStatistics.Item] {
        [
            .init(name: "watches", value: UInt64(watches.count)),
            .init(name: "memory_watches_bytes", value: UInt64(valueBytes)),
        ]
    }
}
