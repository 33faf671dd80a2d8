import Wire

/// What a node does that has lost its registers: it knows that, by a fact that its store keeps apart from them, and takes
/// part in nothing as a replica until it has learned again what a majority of the others knows.
struct StateLoss {
    /// How the registers were lost.
    let reason: String
    /// When the others may be asked.
    let quietUntilMs: UInt64
    let startedMs: UInt64
    /// The entry that ends it, once all is known again.
    var endsAt: JournalSequence?
    /// Why it cannot end, for the operator; nil when it can.
    var obstacle: String?
}

/// State loss: the loss of all registers. What has to hold before such a node may vote again, and how it comes to hold:
///
/// - *It breaks no promise.* The promise floor is above all that it ever gave, before anything else is done.
/// - *It knows every cell that a majority accepted with its help.* `Q` of the `N - 1` others are asked, page by page; of the
///   `Q - 1` others that such a cell is at, one is among them.
/// - *It makes no majority for a cell that had none.* Had it promised a later ballot to a proposer that did not see the
///   cell, that one could still win with the others. So where the copies of the others differ, the key is read by a quorum
///   first, in which this node has no voice: what it takes over is held by a majority without it.
/// - *No answer from before the loss is counted together with one from after the others were asked.* An accept that it said
///   yes to could reach another replica behind its page, and make a majority that it does not remember. Operations end
///   after their timeout, and this node asks only when all that it has answered are over.
/// - *The ring's next epoch* is repaired as a damaged register is. Later epochs it has not voted on.
///
/// While the ring changes it first learns again what it knew as an old replica, then copies all that the change gives it:
/// it has reported to the others already that it holds that, so it may not vote until it does. A ring that comes in force
/// meanwhile begins it all again. So does a restart: until the end the fact stands.
extension RegisterReplica {
    /// Looks at start whether the registers were lost.
    mutating func detectStateLoss(_ context: inout NodeContext) {
        guard let bytes = context.store.fact(.stateLoss), !bytes.isEmpty, !Mutation.stateLossVotes.isOn else { return }
        let reason = String(decoding: bytes, as: UTF8.self)
        stateLoss = StateLoss(
            reason: reason, quietUntilMs: context.nowMs + context.limits.lossQuietMs, startedMs: context.nowMs)
        context.note(
            .warning,
            "\(context.identity.name) has lost its keys (\(reason)): it recovers them from the other replicas and does not vote until then"
        )
        guard context.store.fact(.ballotCeiling) != nil else {
            stateLoss?.obstacle = "its promises are unknown"
            return context.note(
                .error,
                "\(context.identity.name) cannot recover: its ballot ceiling is lost too; move its data directory away, start it as a new node, and run 'stormo ring replace \(context.identity.name) \(context.identity.name)'"
            )
        }
        raisePromiseFloor(&context)
        dropAllVotes(&context)
        // Nothing of what was copied is there any more.
        _ = context.store.apply(.fact(.transfer, []))
    }

    /// A ring has come in force: what this node has to learn again under it.
    mutating func beginRebuild(_ context: inout NodeContext) {
        guard let ring = context.ring, let previous = stateLoss, context.store.fact(.ballotCeiling) != nil else {
            return
        }
        var fresh = RangeTransfer()
        fresh.epoch = ring.epoch
        fresh.page = rebuild.page + 1
        fresh.nextMs = previous.quietUntilMs
        fresh.segments = ring.segments.filter { $0.replicas.contains(context.identity.id) }.map { segment in
            var segment = segment
            segment.replicas.removeAll { $0 == context.identity.id }
            return segment
        }
        rebuild = fresh
        if previous.endsAt != nil {
            // It may own more now than what it knows.
            _ = context.store.apply(.fact(.stateLoss, Array(previous.reason.utf8)))
            stateLoss?.endsAt = nil
        }
        stateLoss?.obstacle = nil
        var isEnough = fresh.segments.allSatisfy { $0.replicas.count >= ring.quorum }
        if ring.acceptors.contains(context.identity.id) {
            damaged.add(RingRegister.key(Epoch(ring.epoch.rawValue + 1)))
            isEnough = isEnough && ring.acceptors.count - 1 >= ring.acceptors.count / 2 + 1
        }
        guard !isEnough else { return }
        stateLoss?.obstacle = "there are too few other replicas"
        guard previous.obstacle == nil else { return }
        context.note(
            .error,
            "\(context.identity.name) cannot recover its lost keys: a majority of \(ring.replicas) replicas is needed besides \(context.identity.name); stop the nodes, run 'stormo backup salvage' on their data directories, and restore that backup into a new cluster"
        )
    }

    mutating func tickStateLoss(_ context: inout NodeContext) {
        guard let now = stateLoss, now.obstacle == nil, let ring = context.ring else { return }
        if let end = now.endsAt {
            guard context.gate.durable >= end else { return }
            stateLoss = nil
            rebuild.segments = []
            return context.note(
                .info,
                "\(context.identity.name) has recovered its lost keys from the other replicas (\((context.nowMs - now.startedMs) / 1_000) s) and votes again"
            )
        }
        guard context.hasRoomForBackgroundWrites else { return }
        guard hasRebuilt(context) else {
            if !rebuild.isWaiting, rebuild.unsettled.isEmpty, context.nowMs >= rebuild.nextMs {
                askForPage(.stateLoss, &context)
            }
            return
        }
        guard context.nowMs >= now.quietUntilMs, transfer.toClear.isEmpty, transfer.done == transfer.segments.count,
            !damaged.holds(RingRegister.key(Epoch(ring.epoch.rawValue + 1))),
            voter.transfer.isComplete(durable: context.gate.durable)
        else { return }
        stateLoss?.endsAt = context.store.apply(.fact(.stateLoss, []))
    }

    /// Whether everything has been learned that this node knew as a replica of the layout in force.
    func hasRebuilt(_ context: NodeContext) -> Bool {
        guard let stateLoss else { return true }
        return stateLoss.obstacle == nil && rebuild.epoch == context.ring?.epoch
            && rebuild.done == rebuild.segments.count
    }

    /// Logs its progress, each time that another quarter is done.
    mutating func noteRebuildProgress(_ context: inout NodeContext) {
        let (done, count) = (rebuild.done, rebuild.segments.count)
        guard done * 4 / count > (done - 1) * 4 / count else { return }
        context.note(
            .info, "\(context.identity.name) has recovered \(done) of its \(count) ranges (ring epoch \(rebuild.epoch))"
        )
    }

    /// What is copied for a purpose.
    subscript(purpose: TransferPurpose) -> RangeTransfer {
        get {
            switch purpose {
            case .ringChange: transfer
            case .stateLoss: rebuild
            }
        }
        _modify {
            switch purpose {
            case .ringChange: yield &transfer
            case .stateLoss: yield &rebuild
            }
        }
    }
}
