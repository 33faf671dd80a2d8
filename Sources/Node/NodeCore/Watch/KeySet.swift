import Wire

/// The single keys that a coordinator watches for one session, and the states that the session has yet to fetch.
///
/// It keeps no history, so a session either gets the latest state of every key or fails a request. A class: the node holds the only reference.
final class KeySet {
    private struct Member {
        /// The prefix of its feed in `WatchFeeds`.
        var feed: [UInt8]
        var reported: KeyState?
    }

    /// The memory of a member without its key, in bytes.
    static let memberBytes = 256

    let session: UInt64
    /// The sequence numbers of the next change, and of the next request for states.
    var next: (change: UInt64, request: UInt64) = (0, 0)
    /// When its latest request ends or has ended.
    private(set) var usedUntilMs: UInt64
    /// When `startDueWork` has work next.
    private(set) var dueMs: UInt64 = 0
    /// The memory of its members, and of the values in `found`, in bytes.
    private(set) var keyBytes = 0
    private(set) var foundBytes = 0

    private var members: [Key: Member] = [:]
    private var reads = WatchReads()
    /// By the cluster's time.
    private var expiries = DueKeys()
    private var found: [ScanItem] = []
    private var foundIndices: [Key: Int] = [:]
    /// The size of the last value that was read. Fewer large values are read at a time, since few fit into a response.
    private var lastValueBytes = 0
    private var waiter: (channel: ChannelID, request: RequestID)?

    init(session: UInt64, nowMs: UInt64) { (self.session, usedUntilMs) = (session, nowMs) }

    var count: Int { members.count }

    var isWaiting: Bool { waiter != nil }

    // MARK: Members

    func add(_ keys: [Key], feeds: inout WatchFeeds, _ context: inout NodeContext) {
        for key in keys {
            if members[key] == nil {
                members[key] = Member(feed: feeds.attach(key.bytes, &context))
                keyBytes += Self.memberBytes + key.bytes.count
            }
            members[key]?.reported = nil
        }
        readAgain(keys, &context)
    }

    func remove(_ keys: [Key], feeds: inout WatchFeeds, _ context: NodeContext) {
        for key in keys {
            guard let member = members.removeValue(forKey: key) else { continue }
            keyBytes -= Self.memberBytes + key.bytes.count
            expiries.set(key, dueMs: nil)
            feeds.detach(from: member.feed, context)
        }
    }

    func removeAll(feeds: inout WatchFeeds, _ context: NodeContext) {
        remove(members.keys.sorted(), feeds: &feeds, context)
    }

    func keys(on feed: [UInt8]) -> [Key] {
        guard WatchFeeds.isShared(feed) else { return members[Key(feed)]?.feed == feed ? [Key(feed)] : [] }
        return members.filter { $0.value.feed == feed }.keys.sorted()
    }

    /// Moves the keys of a shared feed to feeds of their own.
    func leave(_ feed: [UInt8], feeds: inout WatchFeeds, _ context: inout NodeContext) {
        let keys = keys(on: feed)
        for key in keys {
            feeds.detach(from: feed, context)
            members[key]?.feed = feeds.attach(key.bytes, &context)
        }
        readAgain(keys, &context)
    }

    // MARK: Reads

    /// Replicas have reported these keys, which need not be members.
    func receive(_ keys: [Key], _ context: inout NodeContext) {
        readAgain(keys.filter { members[$0] != nil }, &context)
    }

    /// Reads members that may have changed.
    func readAgain(_ keys: [Key], _ context: inout NodeContext) {
        guard !keys.isEmpty else { return }
        let settledMs = context.nowMs + context.limits.operationTimeoutMs
        for key in keys { reads.enqueueReported(key, settledMs: settledMs, keysMax: members.count + keys.count) }
        startDueWork(&context)
    }

    func finishRead(of key: Key, _ result: OperationResult, _ context: inout NodeContext) {
        guard reads.isReading(key) else { return }
        if case .read(let accepted) = result {
            reads.finish(key)
            let nowMs = context.stamp().milliseconds
            if let cell = accepted?.cell.judged(atMs: nowMs, context.steps) { record(cell, of: key, context) }
        } else {
            reads.retry(key, atMs: context.nowMs + context.limits.watches.watchRecheckMs)
        }
        startDueWork(&context)
    }

    private func record(_ cell: Cell, of key: Key, _ context: NodeContext) {
        guard let member = members[key] else { return }
        let state = KeyState(cell)
        lastValueBytes = cell.contentBytes
        expiries.set(key, dueMs: state.isGone ? nil : context.steps.endMs(of: cell))
        guard member.reported.map({ $0 < state }) ?? true else { return }
        guard hasRoom(context) else { return reads.enqueue(key) }
        members[key]?.reported = state
        foundBytes += cell.contentBytes
        if let index = foundIndices[key] {
            foundBytes -= exchange(&found[index].cell, with: cell).contentBytes
        } else {
            foundIndices[key] = found.count
            found.append(ScanItem(key: key, cell: cell))
        }
    }

    private func hasRoom(_ context: NodeContext) -> Bool {
        found.count < WireLimits.scanItemsMax && foundBytes < context.limits.memory.pageBytes
    }

    /// Responds if it can, starts the reads that are due and have room, and schedules the rest.
    func startDueWork(_ context: inout NodeContext) {
        let (limits, now) = (context.limits.watches, context.stamp())
        if !found.isEmpty || context.nowMs >= usedUntilMs, let waiter = waiter.take() {
            let position = WatchPosition(time: now, after: [], node: context.identity.id)
            context.counters[.watchEvents] += UInt64(found.count)
            context.reply(
                waiter.channel, waiter.request,
                .watchAnswer(WatchAnswer(isReset: false, items: found, position: position)))
            (found, foundIndices, foundBytes, usedUntilMs) = ([], [:], 0, context.nowMs)
        }
        while let key = expiries.popFirst(dueBy: now.milliseconds) { reads.enqueue(key) }
        let inFlightMax = min(limits.watchReadsMax, 1 + context.limits.memory.pageBytes / (lastValueBytes + 1))
        while hasRoom(context), let key = reads.start(inFlightMax: inFlightMax, nowMs: context.nowMs) {
            if members[key] == nil {
                reads.finish(key)
            } else {
                context.start(.read(.quorum), key: key, for: .keySetRead(session: session, key))
            }
        }
        let expiryMs = context.nowMs + min(expiries.nextMs - now.milliseconds, limits.keySetIdleMs)
        let endMs = usedUntilMs + (isWaiting ? 0 : limits.keySetIdleMs)
        dueMs = max(min(reads.nextMs, expiryMs, endMs), context.nowMs + limits.watchTickMs)
    }

    // MARK: Requests

    func wait(forMs waitMs: UInt32, _ channel: ChannelID, _ request: RequestID, _ context: inout NodeContext) {
        (waiter, usedUntilMs) = ((channel, request), context.nowMs + UInt64(waitMs))
        startDueWork(&context)
    }

    func forgetWaiter(of channel: ChannelID) { if waiter?.channel == channel { waiter = nil } }
}
