import Wire

/// The keeping of hints: left for replicas that missed an accept, bounded in bytes and age, counted again after a restart.
/// A hint that is dropped leaves its key to anti-entropy.
extension AntiEntropy {
    /// Keeps an accept for a replica that missed it. Says which entry makes it durable; nil when it was dropped.
    @discardableResult
    mutating func leaveHint(for node: NodeID, _ accept: Accept, _ context: inout NodeContext) -> JournalSequence? {
        let hint = Hint(
            target: node, key: accept.key, accepted: AcceptedCell(ballot: accept.ballot, cell: accept.cell))
        let index = hints.enter(node)
        guard context.store.readOnlyReason == nil, context.store.backlogBytes < context.limits.backlogBytesMax,
            hints.targets[index].bytes + hint.bytes <= limits.hintBytesMax
        else {
            context.counters[.hintsDropped] += 1
            return nil
        }
        context.counters[.hintsLeft] += 1
        // What the count after a restart has not come to yet, it will find.
        if hints.countedTo.map({ !$0.lexicographicallyPrecedes(hint.place.bytes) }) ?? true {
            hints.targets[index].add(hint)
        }
        return context.applyDeferred(
            .register(hint.place, RegisterState(promised: .zero, accepted: hint.accepted)))
    }

    /// A hint has done its work, or is given up.
    mutating func forgetHint(_ hint: Hint, _ context: NodeContext) {
        _ = context.store.apply(.forget(hint.place))
        if let index = hints.index(of: hint.target) { hints.targets[index].remove(hint) }
    }

    /// How old a hint may become, in milliseconds. In the end replicas forget what its cell has to be compared with.
    private func hintAgeMaxMs(_ context: NodeContext) -> UInt64 {
        min(limits.hintAgeMaxMs, context.limits.resolveAgeMaxMs)
    }

    /// Hints kept, their bytes, and the age of the oldest one in milliseconds.
    func hintStatistics(_ context: NodeContext) -> (pending: Int, bytes: Int, oldestMs: UInt64) {
        let oldest = hints.targets.compactMap(\.oldestMs).min()
        return (
            hints.targets.reduce(0) { $0 + $1.pending }, hints.targets.reduce(0) { $0 + $1.bytes },
            oldest.map { context.wallMs > $0 ? context.wallMs - $0 : 0 } ?? 0
        )
    }

    /// Keeps hints for all replicas of a put that none of them has taken; it counts as written once they are durable.
    mutating func keepHints(_ id: OperationID, for nodes: [NodeID], _ accept: Accept, _ context: inout NodeContext) {
        var last: JournalSequence?
        for node in nodes { last = leaveHint(for: node, accept, &context) ?? last }
        guard let last else { return context.post(.hintsRefused(id)) }
        context.gate.hold(.hinted(id), until: last)
    }

    // MARK: What is found on disk

    /// Counts the hints that an earlier run has left, a page at a time. Says whether all are counted.
    mutating func countHints(_ context: inout NodeContext) -> Bool {
        guard let counted = hints.countedTo else { return true }
        guard let page = hintPage(Hint.prefix, after: counted, limit: limits.hintPageItems, &context) else {
            return false
        }
        for hint in page.hints {
            let index = hints.enter(hint.target)
            hints.targets[index].add(hint)
        }
        hints.countedTo = page.hasMore ? page.last : nil
        return hints.countedTo == nil
    }

    /// Each damaged hint costs another scan of its page, which must not hold up the node.
    private static let damagedHintsPerReadMax = 32

    /// Whether `hintPage` finds a page in memory. If not, `tickHints` runs again when the page is loaded.
    func isHintPageLoaded(_ prefix: [UInt8], after: [UInt8], limit: Int, _ context: inout NodeContext) -> Bool {
        let query = RegisterQuery(
            .keys(prefix: prefix, after: after, isDescending: false), limit: limit, bytesMax: limits.hintPageBytes)
        return context.isLoaded(.registers(query), orPark: .job(.hints))
    }

    /// Hints in the order of their places; nil when they cannot be read, or have to be loaded first.
    mutating func hintPage(_ prefix: [UInt8], after: [UInt8], limit: Int, _ context: inout NodeContext)
        -> (hints: [Hint], last: [UInt8], hasMore: Bool)?
    {
        guard context.nowMs >= hints.readableMs else { return nil }
        for _ in 0..<Self.damagedHintsPerReadMax {
            guard isHintPageLoaded(prefix, after: after, limit: limit, &context) else { return nil }
            do throws(StoreError) {
                let page = try context.store.scan(
                    prefix: prefix, after: after, limit: limit, bytesMax: limits.hintPageBytes, isDescending: false)
                return (page.items.compactMap { Hint($0) }, page.items.last?.key.bytes ?? after, page.hasMore)
            } catch {
                guard case .corrupt(_, let place?) = error, place.isLocal else {
                    hints.readableMs = context.nowMs + limits.hintUnreadablePauseMs
                    context.counters[.storeErrors] += 1
                    context.note(.error, "\(context.identity.name) cannot read the hints that it keeps: \(error)")
                    return nil
                }
                // What it stood for is left to anti-entropy; the others are read again at once.
                _ = context.store.apply(.forget(place))
                context.counters[.hintsDropped] += 1
                context.note(.warning, "\(context.identity.name) drops a damaged hint: \(error)")
            }
        }
        return nil
    }

    // MARK: Age

    /// Looks at a target's oldest hints, and drops those that are too old.
    mutating func dropOldHints(_ index: Int, _ context: inout NodeContext) {
        guard context.nowMs >= hints.targets[index].nextLookMs else { return }
        let prefix = Hint.prefix(of: hints.targets[index].node)
        let isDue = hints.targets[index].oldestMs.map { isTooOld(ballotMs: $0, context) } ?? true
        let limit = isDue ? limits.hintPageItems : 1
        guard isHintPageLoaded(prefix, after: [], limit: limit, &context) else { return }
        hints.targets[index].nextLookMs = context.nowMs + limits.hintLookMs
        guard let page = hintPage(prefix, after: [], limit: limit, &context), let oldest = page.hints.first else {
            return
        }
        hints.targets[index].oldestMs = oldest.accepted.ballot.time.milliseconds
        guard isTooOld(oldest, context) else { return }
        let kept = page.hints.drop { hint in
            guard isTooOld(hint, context) else { return false }
            // One that is being delivered ends by itself.
            guard hints.targets[index].inFlight[hint.place] == nil else { return true }
            forgetHint(hint, context)
            context.counters[.hintsDropped] += 1
            return true
        }
        hints.targets[index].oldestMs = kept.first?.accepted.ballot.time.milliseconds
        if kept.isEmpty, page.hasMore { hints.targets[index].nextLookMs = context.nowMs }
        hints.targets[index].ahead = hints.targets[index].ahead.drop { isTooOld($0, context) }
    }

    func isTooOld(_ hint: Hint, _ context: NodeContext) -> Bool {
        isTooOld(ballotMs: hint.accepted.ballot.time.milliseconds, context)
    }

    private func isTooOld(ballotMs: UInt64, _ context: NodeContext) -> Bool {
        ballotMs + hintAgeMaxMs(context) < context.wallMs
    }
}
