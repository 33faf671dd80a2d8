import Wire

/// A coordinator's subscriptions at all members. Each watch has a feed of its own prefix while there are few. Further watches share a
/// feed of all user keys, or of all system keys, so neither the replicas' tables nor the renewals grow with the watches.
struct WatchFeeds {
    private struct Feed {
        var watches = 0
        /// Whether a quorum has reported every change since the feed began.
        var isLive = false
        var isSubscribing = false
    }

    /// Above this number, renewals cost an idle cluster more than the reports of unwatched keys cost a busy one.
    private static let ownFeedsMax = 128

    /// A feed without watches stays until the replicas have dropped it.
    private var feeds = PrefixMap<Feed>()
    private var due = DueKeys()
    private var hasRenewalFailed = false

    var nextTickMs: UInt64 { due.nextMs }

    func isLive(_ feed: [UInt8]) -> Bool { feeds[feed]?.isLive == true }

    /// The error for watches at a node that hears of no changes because it is on the small side of a split. Nodes that have only lost
    /// the quorum of some keys go on reporting the others.
    func isolation(_ context: NodeContext) -> ErrorMessage? {
        guard hasRenewalFailed, let members = context.ring?.members else { return nil }
        let reached = members.count { context.peers.isAvailable($0.id) }
        guard 2 * reached <= members.count else { return nil }
        let detail =
            "\(context.identity.name) reaches \(reached) of \(members.count) nodes, too few to learn of changes"
        return ErrorMessage(code: .noQuorum, detail: detail)
    }

    /// Whether the feed is a shared one whose watches would all fit into feeds of their own, with as much room again.
    func canDissolve(_ feed: [UInt8], _ context: NodeContext) -> Bool {
        Self.isShared(feed) && feeds.count + (feeds[feed]?.watches ?? 0) <= Self.capacity(context) / 2
    }

    static func isShared(_ feed: [UInt8]) -> Bool { feed.isEmpty || feed == [0] }

    /// Half of a replica's table is left for the shared feeds, and for coordinators that are older or outside the ring.
    private static func capacity(_ context: NodeContext) -> Int {
        min(ownFeedsMax, context.limits.replica.subscriptionsMax / 2 / max(1, context.ring?.allMembers.count ?? 1))
    }

    /// Returns the prefix of the feed that serves a new watch.
    mutating func attach(_ prefix: [UInt8], _ context: inout NodeContext) -> [UInt8] {
        let hasOwn = feeds[prefix] != nil || feeds.count < Self.capacity(context)
        let name = hasOwn ? prefix : prefix.first == 0 ? [0] : []
        var feed = feeds[name] ?? Feed()
        feed.watches += 1
        feeds[name] = feed
        if feed.watches == 1 { subscribe(name, &context) }
        return name
    }

    mutating func detach(from name: [UInt8], _ context: NodeContext) {
        feeds[name]?.watches -= 1
        guard feeds[name]?.watches == 0 else { return }
        feeds[name]?.isLive = false
        due.set(Key(name), dueMs: context.nowMs + context.limits.subscriptionMs + context.limits.operationTimeoutMs)
    }

    mutating func tick(_ context: inout NodeContext) {
        while let name = due.popFirst(dueBy: context.nowMs)?.bytes {
            if feeds[name]?.watches == 0 { feeds[name] = nil } else { subscribe(name, &context) }
        }
    }

    /// Other members have to be asked.
    mutating func ringChanged(_ context: NodeContext) {
        for (name, feed) in feeds.entries where feed.watches > 0 {
            feeds[name]?.isLive = false
            due.set(Key(name), dueMs: context.nowMs)
        }
    }

    private mutating func subscribe(_ name: [UInt8], _ context: inout NodeContext) {
        guard let ring = context.ring, feeds[name]?.isSubscribing == false else { return }
        feeds[name]?.isSubscribing = true
        context.start(
            .fanOut(.subscribe(Subscribe(prefix: name)), ReplicaSet(allOf: ring)), key: Key(name),
            for: .watchSubscribe(name))
    }

    enum Renewal {
        case unbroken
        /// Changes are reported from now on. Earlier ones may have been missed.
        case began
        case failed
    }

    /// A quorum has responded, or cannot.
    mutating func finishRenewal(_ name: [UInt8], _ result: OperationResult, _ context: NodeContext) -> Renewal {
        feeds[name]?.isSubscribing = false
        hasRenewalFailed = if case .answers = result { false } else { true }
        guard let feed = feeds[name], feed.watches > 0 else { return .failed }
        guard case .answers(let answers) = result, let ring = context.ring else {
            // A replica reports a gap only once, and that response may be among the lost ones.
            feeds[name]?.isLive = false
            due.set(Key(name), dueMs: context.nowMs + context.limits.watches.watchRecheckMs)
            return .failed
        }
        var known: UInt64 = 0
        for case (let index, .subscribed(let answer)?) in answers.enumerated() where answer.wasKnown {
            known |= 1 << UInt64(index)
        }
        feeds[name]?.isLive = true
        due.set(Key(name), dueMs: context.nowMs + context.limits.subscriptionMs / 3)
        return feed.isLive && ReplicaSet(allOf: ring).isQuorum(known) ? .unbroken : .began
    }
}
