package import Wire

/// What a node copies from other replicas, and where it stands.
struct RangeTransfer {
    /// Ranges that this node has to copy, in order.
    var segments: [Ring.Segment] = []
    /// Ranges of which it may still have cells of a previous time, to be cleared before anything else.
    var toClear: [TokenRange] = []
    /// Where clearing goes on in the first of these.
    var clearedTo: Key?
    /// The epoch that all of it belongs to.
    var epoch = Epoch.none
    /// How many ranges are done.
    var done = 0
    /// When this run of the node began, and how many were done then: what is left is estimated from it.
    var began: (atMs: UInt64, done: Int) = (0, 0)
    /// The last key of the page before, in the range under way.
    var after: Key?
    /// Numbers the pages, so that a late answer finds nothing.
    var page: UInt64 = 0
    /// Whether a page is being waited for.
    var isWaiting = false
    /// When it was asked for.
    var askedMs: UInt64 = 0
    /// The replicas that were asked for it.
    var asked: [NodeID] = []
    /// The replicas whose unstored promises this node's floor covers.
    var covered: [NodeID] = []
    /// Keys of the page whose copies differ and that are being settled, with the highest promise that was copied.
    var unsettled: [Key: Ballot] = [:]
    /// Whether a page could not be had from a quorum, so that the next time every replica is asked.
    var mustAskAll = false
    /// Whether one of them could not be settled, so that the page has to be asked for again.
    var hasFailed = false
    /// What the page ends with.
    var pageEnd: (last: Key?, hasMore: Bool) = (nil, false)
    /// When the next page may be asked for.
    var nextMs: UInt64 = 0
    /// When the others are notified again that all is copied.
    var nextAnnounceMs: UInt64 = 0
    /// Everything copied is durable with this entry.
    var lastChange = JournalSequence.start

    /// How long copying the rest takes if it goes on as it did, in milliseconds; 0 when nothing is known yet.
    func leftMs(nowMs: UInt64) -> UInt64 {
        let copied = done - began.done
        guard copied > 0, done < segments.count else { return 0 }
        return (nowMs - min(began.atMs, nowMs)) * UInt64(segments.count - done) / UInt64(copied)
    }

    /// Whether the node has copied all that a joint epoch gives it, durably.
    func holdsAll(_ epoch: Epoch, durable: JournalSequence) -> Bool {
        self.epoch == epoch && done == segments.count && !segments.isEmpty && lastChange <= durable
    }
}

/// What a node copies for.
enum TransferPurpose {
    /// To own what a change of the ring gives it.
    case ringChange
    /// To know again what it has lost.
    case stateLoss
}

/// How far the copying of a joint epoch was when the node stopped; kept so that a restart neither clears what it has voted
/// on nor copies everything again.
struct TransferFact {
    var epoch: Epoch
    var hasCleared: Bool
    var done: UInt32

    init(epoch: Epoch, hasCleared: Bool, done: Int) {
        self.epoch = epoch
        self.hasCleared = hasCleared
        self.done = UInt32(done)
    }

    init?(_ bytes: [UInt8]) {
        let fact: TransferFact? = bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard let epoch: UInt32 = try? reader.integer("epoch"), let cleared = try? reader.bool("cleared"),
                let done: UInt32 = try? reader.integer("done")
            else { return nil }
            return TransferFact(epoch: Epoch(epoch), hasCleared: cleared, done: Int(done))
        }
        guard let fact else { return nil }
        self = fact
    }

    var encoded: [UInt8] {
        var writer = ByteWriter(capacity: 16)
        writer.integer(epoch.rawValue)
        writer.bool(hasCleared)
        writer.integer(done)
        return writer.bytes
    }
}

/// The new owner's side of a joint epoch: it clears what it has of a previous time, then copies what a majority of the old
/// replicas that know the joint epoch have accepted and promised.
extension RegisterReplica {
    /// A ring has come in force: what of it has to be copied or cleared here.
    mutating func beginTransfer(_ context: inout NodeContext) {
        guard let ring = context.ring else { return }
        var fresh = RangeTransfer()
        fresh.epoch = ring.epoch
        fresh.page = transfer.page + 1
        let segments = ring.segments
        let fact = context.store.fact(.transfer).flatMap { TransferFact($0) }
        if let next = ring.next {
            fresh.segments = segments.filter {
                $0.isCopied(by: context.identity.id, ring.layout, next)
            }
            let resumed = fact.flatMap { $0.epoch == ring.epoch ? $0 : nil }
            fresh.done = min(Int(resumed?.done ?? 0), fresh.segments.count)
            fresh.began = (context.nowMs, fresh.done)
            if resumed?.hasCleared != true {
                fresh.toClear = fresh.segments.filter { !$0.replicas.contains(context.identity.id) }.map(\.range)
            }
        } else {
            // What other nodes own now.
            fresh.toClear = segments.filter { !$0.replicas.contains(context.identity.id) }.map(\.range)
        }
        transfer = fresh
        unservedRanges = ring.next == nil ? [] : fresh.toClear
        narrowVotes(&context)
        // Most have nothing to clear: they are ready at once.
        clear(&context)
        beginRebuild(&context)
        beginVoteTransfer(&context)
    }

    mutating func tickTransfer(_ context: inout NodeContext) {
        clear(&context)
        announceHeld(&context)
        guard hasRebuilt(context), context.ring?.next != nil, transfer.toClear.isEmpty,
            transfer.done < transfer.segments.count,
            !transfer.isWaiting,
            transfer.unsettled.isEmpty, context.nowMs >= transfer.nextMs, context.store.readOnlyReason == nil,
            // What this disk has not taken yet, live writes would wait behind.
            transfer.lastChange <= context.gate.durable, context.store.backlogBytes < context.limits.backlogBytesMax / 2
        else { return }
        askForPage(.ringChange, &context)
    }

    /// Drops registers that belong to others, or are of a previous time, a few at a time.
    mutating func clear(_ context: inout NodeContext) {
        guard !transfer.toClear.isEmpty else { return }
        var left = context.ring?.next == nil ? limits.clearKeysPerTick : limits.clearFirstKeysPerTick
        do throws(StoreError) {
            while let range = transfer.toClear.first, left > 0 {
                let query = RegisterQuery(
                    .tokens(range, after: transfer.clearedTo), limit: min(left, WireLimits.scanItemsMax),
                    omitsValues: true)
                guard context.isLoaded(.registers(query), orPark: .job(.clearing)) else { return }
                let page = try context.store.registers(query)
                for item in page.items {
                    let sequence = context.store.apply(.forget(item.key))
                    context.gate.wrote(item.key, sequence)
                    transfer.lastChange = sequence
                }
                context.counters[.keysCleared] += UInt64(page.items.count)
                left -= page.items.count + 1
                transfer.clearedTo = page.hasMore ? page.items.last?.key : nil
                if !page.hasMore { transfer.toClear.removeFirst() }
            }
        } catch {
            context.counters[.storeErrors] += 1
            // What is damaged need not be read to be dropped.
            if case .corrupt(_, let key?) = error { return context.gate.wrote(key, context.store.apply(.forget(key))) }
            return context.note(
                .error, "\(context.identity.name) cannot delete keys that other nodes own now: \(error)")
        }
        guard transfer.toClear.isEmpty else { return }
        unservedRanges = []
        if !transfer.segments.isEmpty { keepTransferFact(context) }
    }

    private mutating func keepTransferFact(_ context: NodeContext) {
        let fact = TransferFact(epoch: transfer.epoch, hasCleared: true, done: transfer.done)
        transfer.lastChange = context.store.apply(.fact(.transfer, fact.encoded))
    }

    /// Notifies all members, repeatedly, that this node holds all that a joint epoch gives it.
    private mutating func announceHeld(_ context: inout NodeContext) {
        guard let ring = context.ring, ring.next != nil, context.nowMs >= transfer.nextAnnounceMs,
            transfer.holdsAll(ring.epoch, durable: context.gate.durable),
            voter.transfer.isComplete(durable: context.gate.durable)
        else { return }
        transfer.nextAnnounceMs = context.nowMs + context.limits.ringStepPauseMs
        for member in ring.allMembers {
            context.send(.rangesTransferred(RangesTransferred(epoch: ring.epoch)), to: member.id)
        }
    }

    // MARK: Pages

    mutating func askForPage(_ purpose: TransferPurpose, _ context: inout NodeContext) {
        guard let ring = context.ring, self[purpose].done < self[purpose].segments.count else { return }
        let segment = self[purpose].segments[self[purpose].done]
        self[purpose].page += 1
        self[purpose].isWaiting = true
        self[purpose].askedMs = context.nowMs
        self[purpose].hasFailed = false
        let request = RangeRequest(range: segment.range, after: self[purpose].after, limit: context.limits.copyPageKeys)
        let quorum = Mutation.copyFromOneReplica.isOn ? 1 : ring.quorum
        let asked = askedForPage(purpose, of: segment.replicas, quorum: quorum, context)
        self[purpose].asked = asked
        context.start(
            .fanOut(.rangeRequest(request), ReplicaSet(asked, quorum: quorum)),
            key: RingRegister.key(ring.epoch), for: .transferPage(purpose, self[purpose].page))
    }

    /// Whom a page is asked of: as many living replicas as are needed, others each time, since a page costs each of them
    /// hundreds of reads; all when that did not do.
    private func askedForPage(_ purpose: TransferPurpose, of replicas: [NodeID], quorum: Int, _ context: NodeContext)
        -> [NodeID]
    {
        guard !self[purpose].mustAskAll, !replicas.isEmpty else { return replicas }
        let first = Int(self[purpose].page % UInt64(replicas.count))
        let living = (replicas[first...] + replicas[..<first]).filter { node in
            node == context.identity.id
                || context.peers.members.contains { $0.identity.id == node && $0.state == .alive }
        }
        return living.count < quorum ? replicas : Array(living.prefix(quorum))
    }

    /// Pages of a majority of those who are asked are here, or cannot be had.
    mutating func transferPageComplete(
        _ purpose: TransferPurpose, _ page: UInt64, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard page == self[purpose].page, self[purpose].isWaiting else { return }
        guard case .answers(let answers) = result else {
            self[purpose].isWaiting = false
            self[purpose].mustAskAll = true
            self[purpose].nextMs = context.nowMs + context.limits.ringStepPauseMs
            return
        }
        self[purpose].mustAskAll = false
        if purpose == .ringChange { coverUnstoredPromises(ofSendersOf: answers, &context) }
        let pages = answers.compactMap { answer in
            if case .rangePage(let page)? = answer { page } else { nil }
        }
        let range = self[purpose].segments[self[purpose].done].range
        let step = ParkedStep.result(result, .transferPage(purpose, page))
        let ownPage = ownPageQuery(of: range, for: purpose, context)
        let keys = pages.flatMap { $0.items.map(\.key) }
        guard context.areLoaded(reads(ownPage, keys), orPark: step) else { return }
        guard let merged = merge(pages, of: range, visiting: ownPage, &context) else {
            self[purpose].isWaiting = false
            self[purpose].nextMs = context.nowMs + context.limits.ringStepPauseMs
            return
        }
        guard context.areLoaded(reads(ownPage, keys + merged.states.map(\.key)), orPark: step) else { return }
        self[purpose].isWaiting = false
        self[purpose].pageEnd = (merged.last, merged.hasMore)
        var bytes = 0
        for (key, states) in merged.states {
            let promised = states.map(\.promised).max() ?? .zero
            let accepted = states.map { $0.accepted?.ballot ?? .zero }
            if accepted.allSatisfy({ $0 == accepted.first }) {
                bytes += key.bytes.count + 64 + (states.first?.accepted?.cell.contentBytes ?? 0)
                keepCopy(purpose, key, RegisterState(promised: promised, accepted: states.first?.accepted), &context)
            } else if Mutation.copyWithoutPromises.isOn {
                let newest = states.compactMap(\.accepted).max { $0.ballot < $1.ballot }
                keepCopy(purpose, key, RegisterState(promised: .zero, accepted: newest), &context)
            } else {
                self[purpose].unsettled[key] = promised
            }
        }
        // Live traffic keeps its share of the disks and the wires: the replicas rest for as long as a page took them,
        // however slow they are at the moment.
        context.counters[.transferBytes] += UInt64(bytes)
        let bytesMs = UInt64(bytes * 1_000 / max(limits.copyBytesPerSecond, 1))
        let keysMs = UInt64(merged.states.count * 1_000 / max(limits.copyKeysPerSecond, 1))
        let tookMs = context.nowMs - self[purpose].askedMs
        self[purpose].nextMs = context.nowMs + max(bytesMs, keysMs, tookMs)
        for key in self[purpose].unsettled.keys.sorted() {
            context.start(.read(.quorum), key: key, for: .transferKey(purpose, page, key))
        }
        endPageIfSettled(purpose, &context)
    }

    /// A replica's first response in the joint epoch has moved the clock past all that it promised before. Later promises are
    /// asked of the new owners too.
    private mutating func coverUnstoredPromises(ofSendersOf answers: [Message?], _ context: inout NodeContext) {
        let senders = zip(transfer.asked, answers).filter { node, answer in
            answer != nil && node != context.identity.id && !transfer.covered.contains(node)
        }.map(\.0)
        guard !senders.isEmpty, !Mutation.copyWithoutFloor.isOn else { return }
        transfer.covered += senders
        let now = context.stamp()
        context.raiseCeiling(for: now)
        transfer.lastChange = context.promises.storeFloor(atLeast: now, in: context.store)
    }

    /// After a rollback this node may hold keys that the others have deleted and collected since, so a recovery visits its own
    /// keys too. Returns nil for other transfers.
    private func ownPageQuery(of range: TokenRange, for purpose: TransferPurpose, _ context: NodeContext)
        -> RegisterQuery?
    {
        guard purpose == .stateLoss, !Mutation.rollbackKeepsCollected.isOn else { return nil }
        return RegisterQuery(.tokens(range, after: rebuild.after), limit: Int(context.limits.copyPageKeys))
    }

    /// The reads of a page and of single registers, each register once.
    private func reads(_ page: RegisterQuery?, _ keys: [Key]) -> [StoreRead] {
        (page.map { [.registers($0)] } ?? []) + Set(keys).sorted().map(StoreRead.register)
    }

    /// Merges the pages of the other replicas. Returns nil when this node's own page cannot be read.
    private mutating func merge(
        _ pages: [RangePage], of range: TokenRange, visiting ownPage: RegisterQuery?, _ context: inout NodeContext
    ) -> RangeMerge? {
        guard let ownPage else { return RangeMerge(pages, range: range) }
        do throws(StoreError) {
            let own = try context.store.registers(ownPage)
            let items = own.items.map { RangePage.Item(key: $0.key, state: $0.state) }
            return RangeMerge(pages, range: range, visiting: RangePage(items: items, hasMore: own.hasMore))
        } catch {
            context.counters[.storeErrors] += 1
            if !noticeDamage(nil, error, &context) {
                context.note(.error, "\(context.identity.name) cannot read the keys that it recovers: \(error)")
            }
            return nil
        }
    }

    /// A key whose copies differed has been read.
    mutating func transferKeySettled(
        _ purpose: TransferPurpose, _ page: UInt64, _ key: Key, _ result: OperationResult, _ context: inout NodeContext
    ) {
        guard page == self[purpose].page, let promised = self[purpose].unsettled[key],
            context.isLoaded(.register(key), orPark: .result(result, .transferKey(purpose, page, key)))
        else { return }
        self[purpose].unsettled[key] = nil
        if case .read(let accepted) = result {
            keepCopy(purpose, key, RegisterState(promised: promised, accepted: accepted), &context)
        } else {
            self[purpose].hasFailed = true
        }
        endPageIfSettled(purpose, &context)
    }

    private mutating func endPageIfSettled(_ purpose: TransferPurpose, _ context: inout NodeContext) {
        guard self[purpose].unsettled.isEmpty else { return }
        guard !self[purpose].hasFailed else {
            self[purpose].nextMs = context.nowMs + context.limits.ringStepPauseMs
            return
        }
        if self[purpose].pageEnd.hasMore {
            self[purpose].after = self[purpose].pageEnd.last
        } else {
            self[purpose].after = nil
            self[purpose].done += 1
            context.counters[.transferRangesCopied] += 1
            switch purpose {
            case .ringChange:
                keepTransferFact(context)
                if transfer.done == transfer.segments.count {
                    context.note(
                        .info,
                        "\(context.identity.name) has copied all keys that ring epoch \(transfer.epoch) assigns to it")
                }
            case .stateLoss: noteRebuildProgress(&context)
            }
        }
    }

    /// Takes a copy in. It stands below promises of its own too: those were given while the old majority was asked as
    /// well, and it had this.
    private mutating func keepCopy(
        _ purpose: TransferPurpose, _ key: Key, _ copy: RegisterState, _ context: inout NodeContext
    ) {
        do throws(StoreError) {
            var own = try context.store.register(key)
            if purpose == .stateLoss, copy.accepted == nil, own.accepted != nil {
                // A majority of the others lacks the cell: it was never acknowledged, or it was deleted since.
                context.gate.wrote(key, context.store.apply(.forget(key)))
                own = .empty
            }
            var state = own
            if !Mutation.copyWithoutPromises.isOn { state.promised = max(own.promised, copy.promised) }
            if let accepted = copy.accepted, accepted.ballot > own.accepted?.ballot ?? .zero {
                state.accepted = accepted
                state.promised = max(state.promised, accepted.ballot)
            }
            context.counters[.transferKeys] += 1
            guard state != own else { return }
            context.raiseCeiling(for: state.promised.time)
            let sequence = context.store.apply(.register(key, state))
            context.gate.wrote(key, sequence)
            context.reportStored(key, state)
            self[purpose].lastChange = sequence
        } catch {
            self[purpose].hasFailed = true
            context.counters[.storeErrors] += 1
            guard !noticeDamage(key, error, &context) else { return }
            context.note(.error, "\(context.identity.name) cannot copy a key: \(error)")
        }
    }
}

extension Cell {
    /// Bytes of the value.
    package var contentBytes: Int { if case .value(let bytes) = content { bytes.count } else { 0 } }
}

/// Pages of several replicas over the same range, put together key by key.
struct RangeMerge {
    /// Each key with the state that each replica has, `.empty` where it has none.
    private(set) var states: [(key: Key, states: [RegisterState])] = []
    /// The last key that all pages cover; nil when there was none.
    private(set) var last: Key?
    /// Whether there is more behind it.
    private(set) var hasMore = false

    /// The keys of `visited` are listed too, without its states.
    init(_ replicaPages: [RangePage], range: TokenRange, visiting visited: RangePage? = nil) {
        let pages = replicaPages + (visited.map { [$0] } ?? [])
        func precedes(_ a: Key, _ b: Key) -> Bool {
            a.token == b.token ? a < b : range.distance(to: a.token) < range.distance(to: b.token)
        }
        // A page with more behind it says nothing about keys behind its last one.
        for page in pages where page.hasMore {
            hasMore = true
            if let end = page.items.last?.key, last.map({ precedes(end, $0) }) ?? true { last = end }
        }
        let horizon = last
        var cursors = Array(repeating: 0, count: pages.count)
        while true {
            var next: Key?
            for (index, page) in pages.enumerated() where cursors[index] < page.items.count {
                let key = page.items[cursors[index]].key
                if next.map({ precedes(key, $0) }) ?? true { next = key }
            }
            guard let key = next, horizon.map({ !precedes($0, key) }) ?? true else { break }
            var found: [RegisterState] = []
            for (index, page) in pages.enumerated() {
                if cursors[index] < page.items.count, page.items[cursors[index]].key == key {
                    found.append(page.items[cursors[index]].state)
                    cursors[index] += 1
                } else {
                    found.append(.empty)
                }
            }
            if visited != nil { found.removeLast() }
            states.append((key, found))
            if horizon == nil { last = key }
        }
    }
}
