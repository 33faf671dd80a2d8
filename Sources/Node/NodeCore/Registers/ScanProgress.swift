import Wire

/// What the rounds of one scan have found, and what the next round asks for (docs/internals/replication.md).
///
/// A scan that meets mostly dead keys lets the replicas omit them. Such a round needs the page of every member: a quorum cannot tell a
/// deletion on a minority, which a later read may undo, from one that a majority holds.
final class ScanProgress {
    /// Fewer dead keys in a page do not pay for another round.
    private static let deadKeysMin = 32

    private let request: ScanRequest
    /// Nil if the requester needs every tombstone, or a member has failed a round that omitted them.
    private var deadBeforeMs: UInt64?
    private(set) var omitsDead = false
    private var items: [ScanItem] = []
    private(set) var bytes = 0
    /// Nil during the first page.
    private var last: [UInt8]?
    private var limit: UInt32
    /// What the first round asks each member for, if that is less than a whole page.
    private var share: UInt32?

    /// - Parameter deletedSinceMs: the requester needs the tombstones from this time on; nil for all of them.
    init(_ request: ScanRequest, deletedSinceMs: UInt64?, _ context: NodeContext) {
        (self.request, limit) = (request, request.limit)
        share = context.ring.flatMap { Self.share(of: request.limit, in: $0.layout) }
        // Replicas refuse older frames, so no round that found such a key alive can still change it.
        let limits = context.limits
        let settledMs = limits.operationAgeMaxMs + limits.operationTimeoutMs + 2 * limits.clockDriftMaxMs
        // The store compares expiries as they are stored.
        let steps = context.steps
        deadBeforeMs = deletedSinceMs.map {
            let endedMs = min($0, context.wallMs).less(Int64(settledMs))
            return endedMs.less(Int64(clamping: steps.uncountedMs(atMs: endedMs)))
        }
    }

    /// The most keys of a page that one member is likely to hold: its part, and two standard deviations. Nil for most of the page.
    private static func share(of limit: UInt32, in layout: RingLayout) -> UInt32? {
        guard layout.members.count > layout.replicas + 1 else { return nil }
        let sizes = Dictionary(grouping: layout.members, by: \.zone).values.map(\.count)
        // A zone has at least one replica of every key, unless there are more zones than replicas.
        let ofSmallestZone = min(1, Double(layout.replicas) / Double(sizes.count)) / Double(sizes.min() ?? 1)
        let mean = Double(limit) * max(Double(layout.replicas) / Double(layout.members.count), ofSmallestZone)
        // The members' parts of the ring differ too.
        let share = UInt32(1.1 * mean + 2 * mean.squareRoot()) + 2
        return share < limit ? share : nil
    }

    var message: Message {
        var next = request
        (next.after, next.limit) = (last ?? request.after, share ?? limit)
        guard omitsDead, let deadBeforeMs else { return .replicaScan(next) }
        return .liveScan(
            LiveScan(
                prefix: next.prefix, after: next.after, limit: next.limit, keysOnly: next.keysOnly,
                isDescending: next.isDescending, deadBeforeMs: deadBeforeMs))
    }

    /// How many more items the response takes.
    var room: Int { Int(request.limit) - items.count }

    /// The response of a scan that runs out of time; nil if it has got nowhere.
    var partialAnswer: ScanAnswer? { last.map { ScanAnswer(items: items, resumeAfter: $0) } }

    /// Returns true if these pages are to be requested again without their dead keys.
    func beginOmitting(after pages: [ReplicaPage?], of members: some Sequence<NodeID>, _ context: NodeContext)
        -> Bool
    {
        guard !omitsDead, let deadBeforeMs else { return false }
        let isMostlyDead = pages.contains { page in
            guard let page, page.hasMore, page.items.count >= Self.deadKeysMin else { return false }
            let dead = page.items.count { item in
                item.accepted.isDead(beforeMs: deadBeforeMs) && item.accepted.cell.expiryMs ?? 0 < deadBeforeMs
            }
            return 4 * dead >= 3 * page.items.count
        }
        omitsDead = isMostlyDead && members.allSatisfy(context.peers.isAvailable)
        if omitsDead { share = nil }
        return omitsDead
    }

    func stopOmitting() { (omitsDead, deadBeforeMs) = (false, nil) }

    /// Adds the result of a round. Returns the response, or nil if another round follows.
    func add(_ found: [ScanItem], resumeAfter: [UInt8]?, hasTime: Bool, bytesMax: Int) -> ScanAnswer? {
        items = items.isEmpty ? found : items + found
        let wasNarrow = share.take() != nil
        if omitsDead || wasNarrow { bytes += found.reduce(0) { $0 + $1.key.bytes.count + $1.cell.contentBytes } }
        // An empty page would only make the client ask again, and a new request begins with a round that lists the dead keys.
        guard resumeAfter != nil, hasTime, items.isEmpty || (omitsDead || wasNarrow) && room > 0 && bytes < bytesMax
        else {
            return ScanAnswer(items: items, resumeAfter: resumeAfter)
        }
        (last, limit) = (resumeAfter, wasNarrow ? UInt32(room) : min(4 * limit, UInt32(WireLimits.scanItemsMax)))
        return nil
    }
}
