import Wire

/// Notices that this node runs on an older image of its disk: a restored snapshot or a copied directory.
///
/// Such a disk is intact and has forgotten promises and acknowledgements, so only other nodes can expose it. Each node
/// numbers its progress, and its peers store the latest number. Three rules keep an old image from voting:
///
/// - The node uses no message of a peer before it has checked that peer's mark.
/// - After a start it neither votes nor leads until every member of the ring has reported its mark, is dead, or has been
///   waited for.
/// - It sends its own mark only to peers whose mark it has checked, so it never overwrites the evidence.
struct RollbackDetector {
    private var ledger = MarkLedger()
    private let run: UInt64
    /// The latest mark of this run that is on the disk.
    private var durableMark: ProgressMark?
    private var pendingMark: (mark: ProgressMark, sequence: JournalSequence)?
    /// The peers whose mark was checked in this run.
    private var checked: [NodeID] = []
    /// The last journal entry that a mark covers; nil while this era of this run has no mark.
    private var markedEntry: JournalSequence?
    private var savedMs: UInt64 = 0
    private var nextRequestMs: UInt64 = 0
    /// When all peers get the next mark, and whether some lack the latest one.
    private var broadcast: (dueMs: UInt64, isOwed: Bool) = (0, false)
    private var witnessTurn = 0
    /// Until then this node has had writes lately, so it may share a quorum with the sender of a mark.
    private var activeUntilMs: UInt64 = 0
    /// Since when the marks of peers have waited for a save.
    private var unsavedSinceMs: UInt64?

    /// The peers that get every mark: as many as a cluster of three has.
    private static let witnesses = 2

    /// Any id that no operation uses will do, because responses are recognised by their type.
    private static let requestID = OperationTable.foreignRequest(1)

    /// Reads the stored marks. `run` must differ from that of every other start.
    init(run: UInt64, _ context: inout NodeContext) {
        self.run = run
        do throws(StoreError) { ledger = try MarkLedger(store: context.store) } catch {
            context.note(
                .warning, "\(context.identity.name) cannot check whether its data directory was restored: \(error)")
            beginEra(after: 0, &context)
        }
        context.isAwaitingMarks = !Mutation.votesBeforeMarks.isOn
        endWaitIfComplete(&context)
    }

    /// Whether the messages of a peer may be used.
    func hasChecked(_ node: NodeID) -> Bool { checked.contains(node) || Mutation.votesBeforeMarks.isOn }

    /// Whether a peer remembers a mark of this node that its disk has not reached.
    func isBehind(_ mark: ProgressMark, _ context: NodeContext) -> Bool {
        ledger.isBehind(mark, era: context.era) && !Mutation.rollbackUnnoticed.isOn
    }

    /// Makes all marks up to an era obsolete. Every other entry of a recovery must precede this one in the journal: after a
    /// crash in between, the peers' marks then start the recovery again.
    mutating func beginEra(after era: UInt64, _ context: inout NodeContext) {
        let next = min(max(context.era, era), .max - 1) + 1
        context.gate.holdAnswers(until: context.store.apply(.fact(.logsLost, LogLosses.encode(next))))
        (durableMark, pendingMark, markedEntry) = (nil, nil, nil)
    }

    // MARK: The exchange

    /// Asks a peer for its mark. This is the first frame on a connection, so the peer checks before it reads anything else.
    func requestMarks(of node: NodeID, _ context: inout NodeContext) {
        context.send(message(for: node), to: node, Self.requestID)
    }

    /// Records a peer's message. The caller has acted on `isBehind` already.
    mutating func record(_ marks: Marks, from node: NodeID, _ context: inout NodeContext) {
        if let mark = marks.own, ledger.remember(mark, of: node) { unsavedSinceMs = unsavedSinceMs ?? context.nowMs }
        guard !checked.contains(node) else { return }
        checked.append(node)
        if durableMark != nil { context.send(message(for: node), to: node) }
        endWaitIfComplete(&context)
    }

    /// The marks for a peer.
    func message(for node: NodeID) -> Message {
        .marks(Marks(own: checked.contains(node) ? durableMark : nil, yours: ledger.mark(of: node)))
    }

    /// Sends the new mark to the peers once it is durable.
    mutating func durable(upTo sequence: JournalSequence, _ context: inout NodeContext) {
        guard let pending = pendingMark, pending.sequence <= sequence else { return }
        (durableMark, pendingMark) = (pending.mark, nil)
        // An image has all of a sync or none of it, so the mark also covers the entries that shared its sync.
        if context.syncs.areCostly { markedEntry = max(markedEntry ?? sequence, sequence) }
        sendMark(&context)
    }

    /// Sends the latest mark to all peers if that is due, and otherwise to the witnesses, which change with each broadcast.
    private mutating func sendMark(_ context: inout NodeContext) {
        var peers = context.peers.connected.filter(checked.contains)
        broadcast.isOwed = peers.count > Self.witnesses && context.nowMs < broadcast.dueMs
        if broadcast.isOwed {
            peers = (0..<Self.witnesses).map { peers[(witnessTurn + $0) % peers.count] }
        } else {
            broadcast.dueMs = context.nowMs + context.limits.markBroadcastMs
            witnessTurn += Self.witnesses
        }
        for node in peers { context.send(message(for: node), to: node) }
    }

    /// Ends the wait at its deadline, repeats lost requests, and saves the marks of a node that has gone quiet.
    mutating func tick(_ context: inout NodeContext) {
        endWaitIfComplete(&context)
        if context.nowMs >= nextRequestMs {
            nextRequestMs = context.nowMs + 2 * context.limits.markIntervalMs
            for node in context.peers.connected where node != context.identity.id && !checked.contains(node) {
                requestMarks(of: node, &context)
            }
        }
        if broadcast.isOwed, context.nowMs >= broadcast.dueMs { sendMark(&context) }
        if context.nowMs >= savedMs + 2 * context.limits.markIntervalMs, needsSave(context) { save(&context) }
    }

    /// Every acknowledged write has another replica, which saves the marks of that moment at once. The other nodes know them from
    /// memory, and spare their disks a sync for each write of the cluster.
    private func needsSave(_ context: NodeContext) -> Bool {
        hasProgress(context)
            || unsavedSinceMs.map { $0 < activeUntilMs || context.nowMs >= $0 + context.limits.idleMarksMs } ?? false
    }

    /// Whether every peer is checked and every mark saved, so that `tick` has nothing to do.
    func isIdle(_ context: NodeContext) -> Bool {
        !needsSave(context) && !context.isAwaitingMarks
            && context.peers.connected.allSatisfy { $0 == context.identity.id || checked.contains($0) }
    }

    /// Saves the marks together with entries that wait for a sync anyway, so that a busy node needs no further sync. Where syncs are
    /// costly every one carries a mark, so that none follows a request's last sync and delays the next request.
    mutating func saveWithPendingEntries(_ context: inout NodeContext) {
        let isDue =
            context.syncs.areCostly ? hasProgress(context) : context.nowMs >= savedMs + context.limits.markIntervalMs
        if isDue, context.needsSync { save(&context) }
    }

    private func hasProgress(_ context: NodeContext) -> Bool {
        markedEntry.map { $0 < context.syncs.lastUrgent(upTo: context.store.latest) } ?? true
    }

    mutating func save(_ context: inout NodeContext) {
        let hasProgress = hasProgress(context)
        guard hasProgress || unsavedSinceMs != nil, pendingMark == nil, context.store.acceptsDeletions,
            let ring = context.ring
        else { return }
        ledger.limitPeers(to: ring)
        // Saving the marks of peers is no progress: two idle nodes would keep each other writing.
        let step = hasProgress ? ledger.advance(run: run) : nil
        let sequence = hasProgress ? context.store.apply(ledger.entry) : context.applyDeferred(ledger.entry)
        if let step { pendingMark = (ProgressMark(era: context.era, run: run, step: step), sequence) }
        if hasProgress { activeUntilMs = context.nowMs + 2 * context.limits.markBroadcastMs }
        (markedEntry, unsavedSinceMs, savedMs) = (sequence, nil, context.nowMs)
    }

    private func endWaitIfComplete(_ context: inout NodeContext) {
        guard context.isAwaitingMarks else { return }
        let isComplete = (context.ring?.allMembers ?? []).allSatisfy {
            $0.id == context.identity.id || checked.contains($0.id) || context.isDead($0.id)
        }
        guard isComplete || context.nowMs >= context.startedMs + context.limits.marksWaitMs else { return }
        context.isAwaitingMarks = false
    }
}

extension NodeContext {
    /// How often this node has lost its data or was rolled back.
    var era: UInt64 { LogLosses.decode(store.fact(.logsLost)) }
}
