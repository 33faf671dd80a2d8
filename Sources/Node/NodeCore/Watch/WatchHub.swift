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
    private var watches = PrefixMap<Watch>()
    private var feeds = WatchFeeds()
    private var keySets = KeySets()
    /// The prefixes of the watches, by the time of their next timed step.
    private var due = DueKeys()
    /// Until when the last refusal shows in the statistics; nil once that has passed.
    private var fullUntilMs: UInt64?
    /// The cluster's time at the last tick.
    private var tickedWallMs: UInt64 = 0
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
            return refuse(channel, id, WatchRefusal.prefixes.detail(limit: limits.watchesMax), &context)
        }
        watch.usedMs = context.nowMs
        if let error = feeds.isolation(context) { return context.reply(channel, id, .error(error)) }
        guard watch.waiters.count + watch.starters.count < limits.watchWaitersMax else {
            return refuse(channel, id, WatchRefusal.waiters.detail(limit: limits.watchWaitersMax), &context)
        }
        guard watch.since != nil else {
            watch.starters.append((channel, id, request))
            return
        }
        begin(watch, request, channel, id, &context)
    }

    private mutating func refuse(_ channel: ChannelID, _ id: RequestID, _ reason: String, _ context: inout NodeContext)
    {
        fullUntilMs = context.nowMs + 60_000
        context.refuseAsOverloaded(channel, id, reason)
    }

    private mutating func watch(of prefix: [UInt8], _ context: inout NodeContext) -> Watch? {
        if let watch = watches[prefix] { return watch }
        if watches.count >= limits.watchesMax {
            let unused = watches.entries.lazy.filter { !$0.value.isInUse }.min { $0.value.usedMs < $1.value.usedMs }?
                .value
            guard let unused, context.nowMs >= unused.usedMs + limits.evictableAfterMs else { return nil }
            remove(unused, context)
        }
        let feed = feeds.attach(prefix, &context)
        let watch = Watch(prefix: prefix, feed: feed, keysMax: context.limits.watchStatesMax, nowMs: context.nowMs)
        if feeds.isLive(feed) { watch.since = context.stamp() }
        watches[prefix] = watch
        due.set(Key(prefix), dueMs: context.nowMs + limits.watchIdleMs)
        return watch
    }

    private mutating func remove(_ watch: Watch, _ context: NodeContext) {
        watches[watch.prefix] = nil
        due.set(Key(watch.prefix), dueMs: nil)
        feeds.detach(from: watch.feed, context)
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
        watch.pagesInFlight += 1
        if position == nil || isReset { watch.recordFirstScan(at: from.time) }
        let page = WatchPage.Snapshot(
            channel: channel, request: id, from: from, isReset: isReset,
            isRescan: !isReset && position?.after == nil && position?.node == context.identity.id,
            isFirstScan: from.node == context.identity.id && watch.firstScans.contains(from.time))
        context.start(.scan(scan), key: Key(watch.prefix), for: .watchPage(.snapshot(watch.prefix, page)))
    }

    /// A page of a scan is here.
    mutating func watchPageListed(_ page: WatchPage, _ result: OperationResult, _ context: inout NodeContext) {
        guard let watch = watches[page.prefix] else { return }
        switch (page, result) {
        case (.snapshot(_, let page), _): finish(page, of: watch, result, &context)
        case (.sweep(_, let page), .scanned(let answer)):
            for key in watch.expiries.finish(page, with: answer, context.steps, nowMs: context.wallMs) {
                watch.reads.enqueue(key)
            }
        case (.sweep(_, let page), _):
            watch.expiries.retry(page, atMs: context.stamp().milliseconds + limits.watchRecheckMs)
        }
        startDueWork(of: watch, &context)
    }

    private mutating func finish(
        _ page: WatchPage.Snapshot, of watch: Watch, _ result: OperationResult, _ context: inout NodeContext
    ) {
        watch.pagesInFlight -= 1
        watch.usedMs = context.nowMs
        switch result {
        case .scanned(let answer):
            for item in answer.items where watch.since != nil {
                watch.expiries.add(item.key, item.cell, context.steps)
                // An older state, whether kept or still being read, must not be reported after the scan.
                if watch.holds(item.key) || watch.reads.isReading(item.key) {
                    publish(item.key, item.cell, to: watch, &context)
                }
            }
            var position = page.from
            // A rescan of one page would look like a list of changes, in which a client skips all before the last that it had.
            position.after = answer.resumeAfter ?? (page.isRescan ? answer.items.last?.key.bytes : nil)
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
            return due.schedule(Key(watch.prefix), byMs: waiter.untilMs)
        }
        watch.usedMs = context.nowMs
        context.counters[.watchEvents] += UInt64(items.count)
        context.reply(
            waiter.channel, waiter.request,
            .watchAnswer(
                WatchAnswer(
                    isReset: false, items: items,
                    position: WatchPosition(time: upTo, after: nil, node: context.identity.id))))
    }

    // MARK: Sets of keys

    mutating func changeKeySet(
        _ change: ChangeKeySet, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard let ring = context.ring, !ring.members.isEmpty else {
            return context.refuse(channel, id, .noRing, "\(context.identity.name) has no ring yet")
        }
        switch keySets.apply(change, feeds: &feeds, &context) {
        case .done: context.reply(channel, id, .done)
        case .interrupted: context.reply(channel, id, .error(KeySets.interruption))
        case .full: refuse(channel, id, WatchRefusal.keys.detail(limit: keySets.keyCount), &context)
        }
    }

    mutating func waitForKeySet(
        _ request: KeySetRequest, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        if let error = feeds.isolation(context) { return context.reply(channel, id, .error(error)) }
        keySets.wait(request, for: channel, id, &context)
    }

    mutating func keySetRead(_ session: UInt64, _ key: Key, _ result: OperationResult, _ context: inout NodeContext) {
        keySets[session]?.finishRead(of: key, result, &context)
    }

    // MARK: Changes

    /// A replica reports changed keys.
    mutating func receive(_ changed: ChangedKeys, _ context: inout NodeContext) {
        let (keysMax, settledMs) = (context.limits.watchStatesMax, context.nowMs + context.limits.operationTimeoutMs)
        var touched: [Watch] = []
        for key in changed.keys {
            watches.forEach(covering: key) { watch in
                watch.reads.enqueueReported(key, settledMs: settledMs, keysMax: keysMax)
                if touched.last !== watch { touched.append(watch) }
            }
        }
        for watch in touched {
            // More than can be reported one by one: a scan is cheaper.
            if watch.reads.backlog > keysMax { restart(watch, &context) }
            startDueWork(of: watch, &context)
        }
        for set in keySets.all { set.receive(changed.keys, &context) }
    }

    /// Starts the reads and the page that are due and have room, and schedules the rest.
    private mutating func startDueWork(of watch: Watch, _ context: inout NodeContext) {
        guard watch.since != nil else { return }
        let now = context.stamp()
        // Expiries wait for room, so that they never fill the backlog.
        let room = max(1, min(context.limits.watchStatesMax / 4, WireLimits.scanItemsMax))
        while watch.reads.backlog < room, let key = watch.expiries.popExpired(nowMs: now.milliseconds) {
            watch.reads.enqueue(key)
        }
        if watch.reads.backlog < room, let page = watch.expiries.startPage(now: now) {
            let scan = ScanRequest(prefix: watch.prefix, after: page.after, limit: UInt32(room), keysOnly: true)
            context.start(.scan(scan), key: Key(watch.prefix), for: .watchPage(.sweep(watch.prefix, page)))
        }
        while let key = watch.reads.start(inFlightMax: limits.watchReadsMax, nowMs: context.nowMs) {
            context.start(.read(.quorum), key: key, for: .watchKey(watch.prefix, key))
        }
        let expiryInMs = min(max(watch.expiries.nextMs, now.milliseconds) - now.milliseconds, limits.watchIdleMs)
        let nextMs = min(watch.reads.nextMs, context.nowMs + expiryInMs)
        due.schedule(Key(watch.prefix), byMs: max(nextMs, context.nowMs + limits.watchTickMs))
    }

    /// A changed key has been read.
    mutating func watchKeyRead(_ prefix: [UInt8], _ key: Key, _ result: OperationResult, _ context: inout NodeContext) {
        guard let watch = watches[prefix], watch.reads.isReading(key) else { return }
        if case .read(let accepted) = result {
            watch.reads.finish(key)
            if let cell = accepted?.cell.judged(atMs: context.stamp().milliseconds, context.steps), watch.since != nil {
                watch.expiries.replace(key, with: cell, context.steps)
                publish(key, cell, to: watch, &context)
            }
        } else {
            watch.reads.retry(key, atMs: context.nowMs + limits.watchRecheckMs)
        }
        startDueWork(of: watch, &context)
    }

    /// Keeps a state and wakes the waiters, unless it is no news.
    private mutating func publish(_ key: Key, _ cell: Cell, to watch: Watch, _ context: inout NodeContext) {
        guard watch.found(key, cell, at: context.stamp(), statesMax: context.limits.watchStatesMax) else { return }
        answer(watch, &context)
        fitIntoShare(afterAdding: cell, &context)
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

    private mutating func answer(_ watch: Watch, _ context: inout NodeContext) {
        let waiting = watch.waiters
        watch.waiters = []
        for waiter in waiting { answer(watch, waiter, &context) }
    }

    // MARK: Time, members and channels

    /// When `tickWatches` has work next.
    var nextTickMs: UInt64 { min(due.nextMs, feeds.nextTickMs, keySets.nextTickMs) }

    mutating func tickWatches(_ context: inout NodeContext) {
        tickedWallMs = context.wallMs
        if let untilMs = fullUntilMs, context.nowMs >= untilMs { fullUntilMs = nil }
        feeds.tick(&context)
        keySets.tick(feeds: &feeds, &context)
        while let prefix = due.popFirst(dueBy: context.nowMs) {
            guard let watch = watches[prefix.bytes] else { continue }
            if watch.isInUse { watch.usedMs = context.nowMs }
            guard context.nowMs < watch.usedMs + limits.watchIdleMs else {
                remove(watch, context)
                continue
            }
            due.schedule(prefix, byMs: watch.usedMs + limits.watchIdleMs)
            let over = watch.waiters.filter { $0.untilMs <= context.nowMs }
            watch.waiters.removeAll { $0.untilMs <= context.nowMs }
            for waiter in over { answer(watch, waiter, &context) }
            if let nextMs = watch.waiters.lazy.map(\.untilMs).min() {
                due.schedule(prefix, byMs: max(nextMs, context.nowMs + limits.watchTickMs))
            }
            startDueWork(of: watch, &context)
        }
    }

    /// Enough members have answered, or cannot.
    mutating func watchSubscribed(_ feed: [UInt8], _ result: OperationResult, _ context: inout NodeContext) {
        switch feeds.finishRenewal(feed, result, context) {
        case .began:
            for watch in watches(on: feed) { restart(watch, &context) }
            for set in keySets.all { set.readAgain(set.keys(on: feed), &context) }
        case .unbroken:
            guard feeds.canDissolve(feed, context) else { return }
            for watch in watches(on: feed) where watch.prefix != feed {
                feeds.detach(from: feed, context)
                watch.feed = feeds.attach(watch.prefix, &context)
                restart(watch, &context)
            }
            for set in keySets.all { set.leave(feed, feeds: &feeds, &context) }
        case .failed:
            guard case .failed(let code, let detail) = result else { return }
            for starter in watches(on: feed).flatMap({ exchange(&$0.starters, with: []) }) {
                context.refuse(starter.channel, starter.request, code, detail)
            }
        }
    }

    private func watches(on feed: [UInt8]) -> [Watch] {
        (WatchFeeds.isShared(feed) ? watches.values : watches[feed].map { [$0] } ?? []).filter { $0.feed == feed }
    }

    /// What was kept may have holes: everybody begins with a scan.
    private mutating func restart(_ watch: Watch, _ context: inout NodeContext) {
        let waiting = watch.waiters
        watch.waiters = []
        if !waiting.isEmpty { watch.usedMs = context.nowMs }
        watch.reset(keysMax: context.limits.watchStatesMax)
        for waiter in waiting {
            // Asked again from where they were, they find that this is too long ago.
            context.reply(
                waiter.channel, waiter.request,
                .watchAnswer(
                    WatchAnswer(
                        isReset: false, items: [],
                        position: WatchPosition(time: waiter.time, after: nil, node: context.identity.id))))
        }
        guard feeds.isLive(watch.feed) else { return }
        watch.since = context.stamp()
        for starter in exchange(&watch.starters, with: []) {
            begin(watch, starter.body, starter.channel, starter.request, &context)
        }
    }

    /// The ring has changed: other members have to be asked.
    mutating func restartWatches(_ context: inout NodeContext) {
        feeds.ringChanged(context)
        for watch in watches.values { restart(watch, &context) }
    }

    mutating func forgetWatchers(of channel: ChannelID) {
        for set in keySets.all { set.forgetWaiter(of: channel) }
        for watch in watches.values {
            watch.waiters.removeAll { $0.channel == channel }
            watch.starters.removeAll { $0.channel == channel }
        }
    }
}

/// A page that is scanned for the watch of a prefix.
enum WatchPage {
    /// A part of the state with which a client begins.
    struct Snapshot {
        let channel: ChannelID
        let request: RequestID
        /// The position that the page goes on from.
        let from: WatchPosition
        let isReset: Bool
        /// Whether it is the first page for a client whose position at this node is too old.
        let isRescan: Bool
        /// Whether its client knew no key at the time of `from`, and so needs no earlier deletion.
        let isFirstScan: Bool
    }

    case snapshot([UInt8], Snapshot)
    case sweep([UInt8], WatchedExpiries.Page)

    var prefix: [UInt8] {
        switch self {
        case .snapshot(let prefix, _), .sweep(let prefix, _): prefix
        }
    }

    /// The connection that its memory counts against. All sweeps count as one client, like the watches' reads.
    var channel: ChannelID {
        if case .snapshot(_, let page) = self { page.channel } else { ChannelID(.max) }
    }
}

extension WatchHub {
    /// How much is watched.
    var gauges: [NodeStatistics.Item] {
        [
            Statistic.watches.item(watches.count),
            Statistic.watchedKeys.item(keySets.keyCount),
            Statistic.memoryWatchesBytes.item(keySets.all.reduce(valueBytes) { $0 + $1.foundBytes }),
            Statistic.watchesFull.item(fullUntilMs == nil ? 0 : 1),
            Statistic.watchExpiryLag.item(
                tickedWallMs - watches.values.reduce(tickedWallMs) { min($0, $1.expiries.oldestMs) }),
        ]
    }
}
