import DequeModule
import Membership
import Wire

/// A node's comparison of its ranges with the other replicas', and where it stands. One range is compared at a time, with
/// all its other replicas.
struct RangeComparison {
    /// A range to compare.
    struct Section {
        let range: TokenRange
        /// With whom.
        let peers: [NodeID]
        /// Whether it is not part of one that was compared before: its registers count, and its cells are collected.
        let isFirstLook: Bool
    }

    /// A range that differs and is looked at key by key.
    struct Fetch {
        let range: TokenRange
        let peers: [NodeID]
        /// The last key of the page before.
        var after: Key?
    }

    /// Its progress.
    var status = RepairStatus()
    /// When it began.
    var beganMs: UInt64 = 0
    /// When the next one begins by itself.
    var nextMs: UInt64

    /// The ranges to come; nil until the ring is at rest.
    var segments: Deque<Ring.Segment>?
    /// The other replicas of the range under way; nil between ranges.
    var peersOfRange: [NodeID]?
    /// Those of them that the comparison has failed with.
    var failed: Set<NodeID> = []
    /// Nodes that were asked too often in vain; the rest is compared without them.
    var away: Set<NodeID> = []
    /// Ranges of the range to come, the next one last.
    var sections: [Section] = []

    /// The range under way; nil when its trees have been compared.
    var section: Section?
    /// Its own tree.
    var own: MerkleTree?
    /// Registers that its present slice may have.
    var sliceKeys = 0
    /// When that was begun.
    var ownStartedMs: UInt64 = 0
    /// Its own cells that could be collected, with their leaves.
    var droppable: [(leaf: Int, item: Collect.Item)] = []
    /// Who is still to be asked for a tree.
    var toAsk: [NodeID] = []
    /// Who is being waited for.
    var awaited: Set<NodeID> = []
    /// Who has answered.
    var trees: [NodeID: Tree] = [:]
    /// Who has not, the last time.
    var troubled: [NodeID] = []
    /// How often the present question was asked.
    var attempts = 0

    /// What differs, the next one last.
    var fetches: [Fetch] = []
    /// Registers that differ, each with the newest copy seen.
    var unsettled: Deque<(key: Key, newest: AcceptedCell)> = []
    /// How many are being settled.
    var settling = 0
    /// Cells to ask all replicas about.
    var candidates: ArraySlice<Collect.Item> = []
    /// Those that all replicas are being asked about.
    var collecting: (items: [Collect.Item], isAgreed: Bool)?

    /// Numbers the ranges and epochs, so that a late answer finds nothing.
    var question: UInt64 = 0
    /// Whether a page or a word is being waited for.
    var isWaiting = false
    /// Operations that were started for it and have not ended.
    var inFlight = 0
    /// When it goes on.
    var resumeMs: UInt64 = 0

    /// The first comparison begins at some part of the interval, so that a cluster's nodes take turns.
    init(startedMs: UInt64, intervalMs: UInt64, seed: UInt64) {
        var random = SplitMix64(seed: ~seed)
        nextMs = startedMs + random.next() % max(intervalMs, 1)
    }

    /// The other replicas of the range under way.
    var peers: [NodeID] { peersOfRange ?? [] }

    /// Whether the own tree is being made.
    var isReading: Bool { own.map { !$0.isDone } ?? false }

    /// Leaves what is under way; the ranges are laid out again.
    mutating func restart() {
        question += 1
        segments = nil
        peersOfRange = nil
        failed = []
        away = []
        sections = []
        section = nil
        own = nil
        droppable = []
        toAsk = []
        awaited = []
        trees = [:]
        troubled = []
        attempts = 0
        fetches = []
        unsettled = []
        settling = 0
        candidates = []
        collecting = nil
        isWaiting = false
        resumeMs = 0
        status.rangesDone = 0
        status.rangesFailed = 0
        status.rangesTotal = 0
    }
}

/// Anti-entropy: the first replica of each range compares it with the others. Only leaves that differ move, and each
/// register that differs is settled by a serial read.
struct AntiEntropy {
    let limits: CoreLimits.Repair
    var hints = HintTable()
    var comparison: RangeComparison
    var trees = TreeServer()
    var pace: RepairPace
    var sweep: ExpirySweep

    /// `seed` spreads the first comparisons of a cluster's nodes.
    init(_ context: NodeContext, seed: UInt64) {
        limits = context.limits.repair
        pace = RepairPace(limits)
        sweep = ExpirySweep(limits: limits, nowMs: context.nowMs)
        comparison = RangeComparison(startedMs: context.nowMs, intervalMs: limits.repairIntervalMs, seed: seed)
    }

    /// Begins a repair, unless one is under way, and says how far it is.
    mutating func repair(
        _ request: RepairRequest, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard context.ring != nil else {
            return context.refuse(
                channel, id, .noRing, "\(context.identity.name) has no ring yet: there is nothing to repair")
        }
        if request.begin { pace.noteOrder(nowMs: context.nowMs) }
        if request.begin, !comparison.status.isRunning { beginComparison(&context) }
        var status = comparison.status
        if status.isRunning { status.elapsedMs = context.nowMs - comparison.beganMs }
        context.reply(channel, id, .repairStatus(status))
    }

    mutating func tickComparison(_ context: inout NodeContext) {
        if context.store.acceptsOnlyDeletions {
            let pauseMs = max(limits.fullDiskRepairPauseMs, 4 * comparison.status.elapsedMs)
            comparison.nextMs = min(comparison.nextMs, context.nowMs + pauseMs)
        }
        if !comparison.status.isRunning, limits.repairIntervalMs > 0, context.nowMs >= comparison.nextMs,
            context.ring?.next == nil, context.ring?.member(context.identity.id) != nil
        {
            beginComparison(&context)
        }
        advanceComparison(&context)
    }

    /// Another epoch is in force: the ranges are other ones.
    mutating func restartComparison(_ context: NodeContext) {
        comparison.restart()
        if context.ring?.next == nil, comparison.status.isRunning { layOut(context) }
    }

    private mutating func beginComparison(_ context: inout NodeContext) {
        comparison.status = RepairStatus()
        comparison.restart()
        comparison.status.isRunning = true
        comparison.beganMs = context.nowMs
        context.counters[.repairRuns] += 1
        if context.ring?.next == nil { layOut(context) }
    }

    private mutating func layOut(_ context: NodeContext) {
        guard let ring = context.ring else { return }
        let own = ring.segments.filter { $0.replicas.first == context.identity.id }
        comparison.segments = Deque(own)
        comparison.status.rangesTotal = UInt32(clamping: own.reduce(0) { $0 + $1.replicas.count - 1 })
    }

    /// Goes on as far as it can for now. Not while the ring changes: owners of now and of then are copying.
    mutating func advanceComparison(_ context: inout NodeContext) {
        while comparison.status.isRunning, let ring = context.ring, ring.next == nil, context.isReplicaReady,
            context.nowMs >= comparison.resumeMs, context.store.acceptsCollection,
            context.store.backlogBytes < context.limits.backlogBytesMax / 2, advanceOnce(&context)
        {}
    }

    /// Does the next thing. Says whether there may be another one to do at once.
    private mutating func advanceOnce(_ context: inout NodeContext) -> Bool {
        if comparison.segments == nil {
            layOut(context)
        } else if comparison.settling > 0 || !comparison.unsettled.isEmpty {
            return settleMore(&context)
        } else if comparison.isWaiting {
            return false
        } else if let fetch = comparison.fetches.last {
            askForPage(fetch, &context)
        } else if let section = comparison.section {
            return growAndCompare(section, &context)
        } else if !comparison.candidates.isEmpty {
            askToCollect(&context)
        } else if let next = comparison.sections.popLast() {
            begin(next, &context)
        } else if let peers = comparison.peersOfRange {
            endRange(peers, &context)
        } else if let segment = comparison.segments?.popFirst() {
            begin(segment, &context)
        } else {
            endComparison(&context)
            return false
        }
        return true
    }

    private mutating func endComparison(_ context: inout NodeContext) {
        comparison.status.isRunning = false
        comparison.status.elapsedMs = context.nowMs - comparison.beganMs
        comparison.nextMs = context.nowMs + limits.repairIntervalMs
        let status = comparison.status
        guard status.rangesFailed > 0 || status.keysRepaired > 0 else { return }
        context.note(
            status.rangesFailed > 0 ? .warning : .info,
            "\(context.identity.name) has compared \(status.rangesDone) of \(status.rangesTotal) ranges with the other replicas (\(status.rangesFailed) failed) and repaired \(status.keysRepaired) of \(status.keysCompared) keys"
        )
    }

    // MARK: Ranges

    private mutating func begin(_ segment: Ring.Segment, _ context: inout NodeContext) {
        let peers = segment.replicas.filter { $0 != context.identity.id }
        comparison.peersOfRange = peers
        comparison.failed = Set(peers.filter { comparison.away.contains($0) || !context.peers.isAvailable($0) })
        let present = peers.filter { !comparison.failed.contains($0) }
        guard !present.isEmpty || peers.isEmpty else { return }
        comparison.sections = [RangeComparison.Section(range: segment.range, peers: present, isFirstLook: true)]
    }

    private mutating func endRange(_ peers: [NodeID], _ context: inout NodeContext) {
        let failed = comparison.failed.count
        comparison.status.rangesDone += UInt32(clamping: peers.count - failed)
        comparison.status.rangesFailed += UInt32(clamping: failed)
        context.counters[.repairRanges] += UInt64(peers.count - failed)
        context.counters[.repairRangesFailed] += UInt64(failed)
        comparison.peersOfRange = nil
    }

    private mutating func begin(_ section: RangeComparison.Section, _ context: inout NodeContext) {
        let present = section.peers.filter { !comparison.failed.contains($0) }
        guard !present.isEmpty || section.peers.isEmpty else { return }
        comparison.question += 1
        comparison.section = section
        comparison.own = MerkleTree(section.range, leaves: WireLimits.treeLeavesMax)
        comparison.ownStartedMs = context.nowMs
        comparison.droppable = []
        comparison.toAsk = present
        comparison.awaited = []
        comparison.trees = [:]
        comparison.troubled = []
        comparison.attempts = 0
        // The ceiling is what ages are judged by.
        context.raiseCeiling(for: context.stamp())
    }

    // MARK: Trees

    /// Makes the own tree beside the others, then compares them. Says whether it can go on at once.
    private mutating func growAndCompare(_ section: RangeComparison.Section, _ context: inout NodeContext) -> Bool {
        if !comparison.toAsk.isEmpty {
            let peers = comparison.toAsk
            comparison.toAsk = []
            comparison.awaited = Set(peers)
            for peer in peers { askForTree(section.range, peer, &context) }
            return true
        }
        if comparison.isReading {
            guard trees.keysLeft > 0 else { return false }
            comparison.sliceKeys = trees.keysLeft
            return grow(section, &context)
        }
        guard comparison.awaited.isEmpty else { return false }
        if !comparison.troubled.isEmpty {
            if comparison.attempts < limits.repairAttemptsMax {
                comparison.toAsk = comparison.troubled
                comparison.resumeMs = context.nowMs + limits.repairRetryPauseMs
            } else {
                comparison.failed.formUnion(comparison.troubled)
                comparison.away.formUnion(comparison.troubled)
            }
            comparison.troubled = []
            return true
        }
        compare(section, &context)
        return true
    }

    /// Adds the slice that was loaded for the own tree. The budget of the tick in which it was requested has allowed it.
    mutating func resumeOwnTree(_ context: inout NodeContext) {
        guard let section = comparison.section, comparison.isReading, context.isReplicaReady, grow(section, &context)
        else { return }
        advanceComparison(&context)
    }

    /// Adds a slice to the own tree. Returns false when the slice has to be loaded first.
    private mutating func grow(_ section: RangeComparison.Section, _ context: inout NodeContext) -> Bool {
        guard var own = comparison.own else { return true }
        let query = sliceQuery(of: own, keysMax: comparison.sliceKeys)
        guard context.isLoaded(.registers(query), orPark: .job(.ownTree)) else { return false }
        guard let page = readSlice(query, &context) else {
            leaveRange()
            return true
        }
        if section.isFirstLook {
            context.removeIntents(in: page)
            context.reviewDecisions(in: page)
            for item in page.items where context.isDroppable(item.state) {
                guard let ballot = item.state.accepted?.ballot else { continue }
                comparison.droppable.append(
                    (own.leaf(of: item.key.token), Collect.Item(key: item.key, ballot: ballot)))
            }
        }
        comparison.own = nil
        own.add(page, keysMax: treeKeysMax(startedMs: comparison.ownStartedMs, context))
        comparison.own = own
        return true
    }

    /// The own registers cannot be read: the range is left to the next comparison.
    private mutating func leaveRange() {
        comparison.question += 1
        comparison.failed = Set(comparison.peers)
        comparison.sections = []
        comparison.section = nil
        comparison.own = nil
        comparison.fetches = []
        comparison.candidates = []
    }

    private mutating func askForTree(_ range: TokenRange, _ peer: NodeID, _ context: inout NodeContext) {
        guard let ring = context.ring else { return }
        comparison.inFlight += 1
        context.start(
            .fanOut(
                .treeRequest(TreeRequest(range: range, leaves: UInt16(WireLimits.treeLeavesMax))),
                ReplicaSet([peer], quorum: 1)),
            key: RingRegister.key(ring.epoch), for: .repairTree(comparison.question, peer))
    }

    /// A replica has made its tree, or cannot.
    mutating func treeComplete(
        _ question: UInt64, _ peer: NodeID, _ result: OperationResult, _ context: inout NodeContext
    ) {
        comparison.inFlight -= 1
        guard question == comparison.question, comparison.awaited.remove(peer) != nil else { return }
        if case .answers(let answers) = result, case .tree(let tree)?? = answers.first {
            comparison.trees[peer] = tree
        } else {
            if comparison.troubled.isEmpty { comparison.attempts += 1 }
            comparison.troubled.append(peer)
        }
        advanceComparison(&context)
    }

    /// The trees are here: what differs is fetched, or looked at more closely when it is much.
    private mutating func compare(_ section: RangeComparison.Section, _ context: inout NodeContext) {
        comparison.section = nil
        guard let own = comparison.own else { return }
        comparison.own = nil
        let peers = section.peers.filter { comparison.trees[$0] != nil }
        guard !peers.isEmpty || section.peers.isEmpty else { return }
        let count = MerkleTree(section.range, leaves: WireLimits.treeLeavesMax).leaves.count
        func part(_ leaves: Range<Int>, of peers: [NodeID], isFirstLook: Bool) -> RangeComparison.Section {
            RangeComparison.Section(
                range: section.range.section(ofLeaves: leaves, of: count), peers: peers, isFirstLook: isFirstLook)
        }
        let whole = comparison.trees.values.reduce(own.leaves.count) { min($0, $1.leaves.count) }
        // Where somebody's tree has ended early.
        if whole < count {
            let rest = max(whole, 1)
            if rest < count {
                comparison.sections.append(part(rest..<count, of: peers, isFirstLook: section.isFirstLook))
            }
            if whole == 0 { comparison.sections.append(part(0..<1, of: peers, isFirstLook: section.isFirstLook)) }
        }
        var differing: (leaves: Range<Int>, peers: [NodeID])?
        func fetch(_ differing: (leaves: Range<Int>, peers: [NodeID])?) {
            guard let differing else { return }
            comparison.fetches.append(
                RangeComparison.Fetch(
                    range: section.range.section(ofLeaves: differing.leaves, of: count), peers: differing.peers))
        }
        for leaf in 0..<whole {
            let others = peers.filter { comparison.trees[$0]?.leaves[leaf] != own.leaves[leaf] }
            context.counters[.repairLeavesDiffering] += UInt64(others.count)
            if !others.isEmpty, own.counts[leaf] > limits.treeLeafKeysMax, count > 1 {
                comparison.sections.append(part(leaf..<leaf + 1, of: others, isFirstLook: false))
            } else if let run = differing, run.peers == others, run.leaves.upperBound == leaf {
                differing?.leaves = run.leaves.lowerBound..<leaf + 1
            } else if !others.isEmpty {
                fetch(differing)
                differing = (leaf..<leaf + 1, others)
            }
        }
        fetch(differing)
        comparison.trees = [:]
        comparison.attempts = 0
        guard section.isFirstLook else { return }
        noteCompared(own.counts.prefix(whole).reduce(0, +), &context)
        if comparison.failed.isEmpty || Mutation.tombstoneOnMajority.isOn {
            comparison.candidates = ArraySlice(comparison.droppable.lazy.filter { $0.leaf < whole }.map(\.item))
        }
        comparison.droppable = []
    }

    private mutating func noteCompared(_ keys: Int, _ context: inout NodeContext) {
        comparison.status.keysCompared += UInt64(keys)
        context.counters[.repairKeysCompared] += UInt64(keys)
    }

    // MARK: Keys

    private mutating func askForPage(_ fetch: RangeComparison.Fetch, _ context: inout NodeContext) {
        let request = RangeRequest(range: fetch.range, after: fetch.after, limit: context.limits.copyPageKeys)
        askForRepair(
            .rangeRequest(request), ReplicaSet(fetch.peers, quorum: fetch.peers.count),
            for: .repairPage(comparison.question), &context)
    }

    /// Asks a question that the comparison waits for.
    mutating func askForRepair(
        _ message: Message, _ set: ReplicaSet, for requester: Requester, _ context: inout NodeContext
    ) {
        guard let ring = context.ring else { return }
        comparison.isWaiting = true
        comparison.inFlight += 1
        context.start(.fanOut(message, set), key: RingRegister.key(ring.epoch), for: requester)
    }

    /// The other replicas' registers of a range are here, or cannot be had.
    mutating func repairPageComplete(_ question: UInt64, _ result: OperationResult, _ context: inout NodeContext) {
        guard question == comparison.question, comparison.isWaiting, let fetch = comparison.fetches.last else {
            comparison.inFlight -= 1
            return
        }
        let step = ParkedStep.result(result, .repairPage(question))
        guard context.isLoaded(.registers(ownPageQuery(of: fetch, context)), orPark: step) else { return }
        comparison.inFlight -= 1
        comparison.isWaiting = false
        if case .answers(let answers) = result {
            comparison.attempts = 0
            settle(
                fetch,
                answers.compactMap { answer in if case .rangePage(let page)? = answer { page } else { nil } }, &context)
        } else {
            comparison.attempts += 1
            if comparison.attempts < limits.repairAttemptsMax {
                comparison.resumeMs = context.nowMs + limits.repairRetryPauseMs
            } else {
                comparison.attempts = 0
                comparison.failed.formUnion(fetch.peers)
                comparison.fetches.removeLast()
            }
        }
        advanceComparison(&context)
    }

    private func ownPageQuery(of fetch: RangeComparison.Fetch, _ context: NodeContext) -> RegisterQuery {
        RegisterQuery(.tokens(fetch.range, after: fetch.after), limit: Int(context.limits.copyPageKeys))
    }

    /// Finds the registers that differ.
    private mutating func settle(_ fetch: RangeComparison.Fetch, _ pages: [RangePage], _ context: inout NodeContext) {
        let own: RangePage
        do throws(StoreError) {
            let page = try context.store.registers(ownPageQuery(of: fetch, context))
            own = RangePage(
                items: page.items.map { RangePage.Item(key: $0.key, state: $0.state) }, hasMore: page.hasMore)
        } catch {
            context.counters[.storeErrors] += 1
            if !context.noticeDamage(error) {
                context.note(.error, "\(context.identity.name) cannot compare its registers: \(error)")
            }
            return leaveRange()
        }
        let merged = RangeMerge([own] + pages, range: fetch.range)
        for (key, states) in merged.states {
            if states[0].accepted == nil { noteCompared(1, &context) }
            let ballots = states.map { $0.accepted?.ballot ?? .zero }
            let newest = states.compactMap(\.accepted).max { $0.ballot < $1.ballot }
            guard let newest, ballots.contains(where: { $0 != newest.ballot }) else { continue }
            if context.store.readOnlyReason == nil || newest.cell.content == .tombstone {
                comparison.unsettled.append((key, newest))
            } else {
                // A full disk takes no value, so the range stays unrepaired.
                comparison.failed.formUnion(fetch.peers)
            }
        }
        if merged.hasMore {
            comparison.fetches[comparison.fetches.count - 1].after = merged.last
        } else {
            comparison.fetches.removeLast()
        }
        let bytes = pages.flatMap(\.items).reduce(0) { sum, item in
            sum + item.key.bytes.count + 64 + (item.state.accepted?.cell.contentBytes ?? 0)
        }
        comparison.status.bytes += UInt64(bytes)
        context.counters[.repairBytes] += UInt64(bytes)
        // Live traffic keeps its share of the disk and the wires.
        comparison.resumeMs = context.nowMs + UInt64(bytes) * 1_000 / UInt64(max(limits.repairBytesPerSecond, 1))
    }

    /// Settles more of the registers that differ. Says whether all are settled.
    private mutating func settleMore(_ context: inout NodeContext) -> Bool {
        while comparison.settling < limits.repairKeysInFlight, let (key, newest) = comparison.unsettled.popFirst() {
            comparison.settling += 1
            comparison.inFlight += 1
            context.start(.settle(newest), key: key, for: .repairKey(comparison.question))
        }
        return comparison.settling == 0
    }

    /// A register that differed has been read, and written to all replicas.
    mutating func repairKeySettled(_ question: UInt64, _ result: OperationResult, _ context: inout NodeContext) {
        comparison.inFlight -= 1
        guard question == comparison.question else { return }
        comparison.settling -= 1
        if case .read = result {
            comparison.status.keysRepaired += 1
            context.counters[.repairKeysRepaired] += 1
        } else {
            comparison.failed.formUnion(comparison.peers)
        }
        advanceComparison(&context)
    }
}

extension AntiEntropy {
    /// Another ring is in force: the ranges are other ones.
    mutating func ringChanged(_ context: inout NodeContext) {
        restartComparison(context)
        restartTrees(&context)
    }

    /// Time has passed.
    mutating func tick(_ context: inout NodeContext) {
        tickHints(&context)
        tickTrees(&context)
        tickComparison(&context)
        sweep.advance(&context)
    }

    /// Whether it has no hints and no comparison to work on.
    var isIdle: Bool {
        hints.countedTo == nil && hints.targets.isEmpty && trees.jobs.isEmpty && !comparison.status.isRunning
            && sweep.isIdle
    }

    /// Register operations in flight that no client waits for.
    var operationsInFlight: Int { hints.inFlight + comparison.inFlight + sweep.inFlight }

    /// What is still to be repaired.
    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        let statistics = hintStatistics(context)
        let status = comparison.status
        let left = max(0, Int(status.rangesTotal) - Int(status.rangesDone) - Int(status.rangesFailed))
        return [
            Statistic.hintsPending.item(statistics.pending),
            Statistic.hintsBytes.item(statistics.bytes),
            Statistic.hintsOldestMs.item(statistics.oldestMs),
            Statistic.expiredValuesSwept.item(sweep.sweptCount),
            Statistic.repairRunning.item(status.isRunning ? 1 : 0),
            Statistic.repairRangesLeft.item(left),
            Statistic.repairTreesBuilding.item(trees.jobs.count),
        ]
    }
}
