package import Wire

/// What a change of the ring waits for.
enum RingStep {
    /// The joint ring of an operator's change, for whom it is answered with the plan.
    case begin(Ring, RingPlan, ChannelID, RequestID)
    /// The ring that ends a joint epoch.
    case end(Ring)
}

/// Changes of the ring, in two steps like the joint consensus of Raft (Ongaro 2014, section 4.3): a joint epoch in which
/// keys that move need both majorities while their new owners copy them, and a final one. Each is decided in a register of
/// its own by the acceptors that the ring before names.
extension RingManager {
    /// An operator asks for a change.
    mutating func changeRing(
        _ request: ChangeRing, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard let ring = context.ring else {
            return context.refuse(
                channel, id, .noRing, "\(context.identity.name) has no ring yet: the cluster has not been bootstrapped")
        }
        do throws(RingRefusal) {
            let target = try target(of: request.change, ring, context)
            let plan = plan(from: ring, to: target, context)
            if request.dryRun { return context.reply(channel, id, .ringPlan(plan)) }
            if let danger = plan.dangers.first {
                throw RingRefusal(
                    .ringRefused,
                    "\(plan.dangers.count) key ranges have too few living replicas, the first \(danger.range) with \(danger.alive.count) of \(danger.needed) needed: start the missing nodes first; --dry-run shows all of them"
                )
            }
            if let copier = plan.shares.first(where: { $0.copies > 0 && !context.peers.isAvailable($0.node) }) {
                let hint = ring.layout.usesHosts ? "; a host's name stands for all its lost nodes at once" : ""
                throw RingRefusal(
                    .ringRefused,
                    "\(copier.name) would have to copy keys and does not answer: bring it back, or remove all lost nodes in one change, as in 'stormo ring remove n4,n5' or 'stormo ring replace n4,n5 n6,n7'\(hint)"
                )
            }
            let isAbort = if case .abort = request.change { true } else { false }
            let joint = Ring(
                clusterID: ring.clusterID, epoch: Epoch(ring.epoch.rawValue + 1), layout: ring.layout,
                next: isAbort ? nil : target, acceptors: ring.acceptors)
            decide(joint, .begin(joint, plan, channel, id), &context)
        } catch { context.refuse(channel, id, error.code, error.detail) }
    }

    /// What is answered when somebody else has decided the epoch.
    private static func faster(_ epoch: Epoch) -> ErrorMessage {
        ErrorMessage(
            code: .ringBusy,
            detail:
                "another change was faster, as epoch \(epoch): wait for its end, or take it back with 'stormo ring abort'"
        )
    }

    /// The layout that a change leads to.
    private func target(of change: RingChange, _ ring: Ring, _ context: NodeContext) throws(RingRefusal) -> RingLayout {
        if case .abort = change {
            guard ring.next != nil else { throw RingRefusal(.ringRefused, "no change of the ring is under way") }
            return ring.layout
        }
        guard ring.next == nil else {
            throw RingRefusal(
                .ringBusy,
                "epoch \(ring.epoch) is a change under way: wait for its end, or take it back with 'stormo ring abort'")
        }
        let names = NodeNames(ring: ring, members: context.peers.members)
        var leaving: [RingMember] = []
        var joining: [RingMember] = []
        var factor = ring.replicationFactor
        switch change {
        case .add(let name): joining = try names.joiningNodes(name, virtualNodes: context.limits.virtualNodes)
        case .remove(let name):
            leaving = try names.leavingNodes(name)
            guard ring.members.count > leaving.count else {
                let what = leaving.count == 1 ? "\(leaving[0].name) is the last node" : "\(name) is the last host"
                throw RingRefusal(.ringRefused, "\(what) of the ring: there is nobody to hand its keys to")
            }
        case .replace(let name, let with):
            leaving = try names.replacedNodes(name)
            joining = try names.joiningNodes(with, virtualNodes: context.limits.virtualNodes)
        case .replicationFactor(let wanted):
            guard (1...WireLimits.ringMembersMax).contains(wanted) else {
                throw RingRefusal(
                    .ringRefused, "a replication factor is 1 to \(WireLimits.ringMembersMax), found \(wanted)")
            }
            if wanted == factor, !ring.ignoresHosts { try requireBetterPlacement(than: ring) }
            factor = wanted
        case .abort: break
        }
        let members = names.ringMembers.filter { !leaving.contains($0) } + joining
        // A scan asks the members of both layouts, and keeps one bit for each.
        let largest = leaving.count > 1 || joining.count > 1 ? ring.members.count + joining.count : members.count
        guard largest <= WireLimits.ringMembersMax else {
            throw RingRefusal(
                .ringRefused, "a ring has at most \(WireLimits.ringMembersMax) members, also while a host is replaced")
        }
        let target = RingLayout(spreading: members, replicationFactor: factor, by: context.placementRule)
        // A ring that grows towards enough hosts passes through layouts with too few.
        if target.hasTooFewHosts, !ring.layout.hasTooFewHosts, target.hosts.count <= ring.layout.hosts.count {
            throw RingRefusal(
                .ringRefused,
                "\(target.replicas) replicas need as many hosts, and the ring would have \(target.hosts.count): add or replace a host, or keep fewer replicas with 'stormo ring set-replicas'"
            )
        }
        return target
    }

    /// A change that keeps the members and the number of replicas must at least spread them better.
    private func requireBetterPlacement(than ring: Ring) throws(RingRefusal) {
        guard ring.isOutdated, !SiteMutation.outdatedRingStays.isOn else {
            throw RingRefusal(.ringRefused, "the replication factor is \(ring.replicationFactor) already")
        }
    }

    /// What a change moves, and where it would leave too few living replicas.
    private func plan(from ring: Ring, to target: RingLayout, _ context: NodeContext) -> RingPlan {
        let joint = Ring(clusterID: ring.clusterID, epoch: ring.epoch, layout: ring.layout, next: target)
        var before: [NodeID: Double] = [:]
        var after: [NodeID: Double] = [:]
        var copies: [NodeID: Double] = [:]
        var dangers: [RingPlan.Danger] = []
        for segment in joint.segments {
            let share = segment.range.share
            let next = segment.next ?? segment.replicas
            for node in segment.replicas { before[node, default: 0] += share }
            for node in next { after[node, default: 0] += share }
            for node in next where segment.mustCopy(node, ring.layout, target) { copies[node, default: 0] += share }
            for (set, quorum) in [(segment.replicas, ring.quorum), (next, target.quorum)] {
                let alive = set.filter { context.peers.isAvailable($0) }
                if alive.count < quorum, dangers.last?.range != segment.range {
                    dangers.append(RingPlan.Danger(range: segment.range, alive: alive, needed: UInt16(quorum)))
                }
            }
        }
        func millionths(_ share: Double?) -> UInt32 { UInt32(((share ?? 0) * 1_000_000).rounded()) }
        return RingPlan(
            epoch: ring.epoch, replicas: UInt16(target.replicas),
            shares: joint.allMembers.map { member in
                RingPlan.Share(
                    node: member.id, name: member.name, before: millionths(before[member.id]),
                    after: millionths(after[member.id]), copies: millionths(copies[member.id]))
            },
            dangers: Array(dangers.prefix(WireLimits.listItemsMax)))
    }

    private mutating func decide(_ next: Ring, _ step: RingStep, _ context: inout NodeContext) {
        context.start(
            .write(.put(value: next.encoded, ttlMs: nil, condition: .absent), .serial),
            key: RingRegister.key(next.epoch), for: .ring(step))
    }

    /// A decision about the ring is over.
    mutating func ringStepDone(_ step: RingStep, _ result: OperationResult, _ context: inout NodeContext) {
        let proposed =
            switch step {
            case .begin(let ring, _, _, _), .end(let ring): ring
            }
        if case .end = step { transition.isDeciding = false }
        var outcome: ErrorMessage?
        switch result {
        case .written(let answer) where answer.applied: takeDecided(proposed, &context)
        case .written(let answer):
            if case .value(let bytes)? = answer.current?.content, let decided = Ring(encoded: bytes) {
                takeDecided(decided, &context)
                // A proposal of this very content may have been another node's, or this one's whose answer was lost.
                if decided != proposed {
                    outcome = Self.faster(decided.epoch)
                }
            } else {
                outcome = ErrorMessage(code: .internalError, detail: "the ring's register holds no ring")
            }
        case .failed(let code, let detail):
            // The epoch may have been decided while this was on its way.
            if let ring = context.ring, ring == proposed { break }
            outcome = code == .staleEpoch ? Self.faster(proposed.epoch) : ErrorMessage(code: code, detail: detail)
        default: outcome = ErrorMessage(code: .internalError, detail: "the ring's register gave an unexpected answer")
        }
        guard case .begin(_, var plan, let channel, let request) = step else { return }
        if let outcome { return context.refuse(channel, request, outcome.code, outcome.detail) }
        plan.epoch = proposed.epoch
        context.reply(channel, request, .ringPlan(plan))
    }

    private mutating func takeDecided(_ decided: Ring, _ context: inout NodeContext) {
        if decided.epoch > context.epoch { install(decided, &context) }
        broadcastRing(&context)
    }

    /// While a ring is joint: the first living member ends it when all new owners hold their keys.
    mutating func tickTransition(_ context: inout NodeContext) {
        guard let ring = context.ring, let next = ring.next, context.nowMs >= transition.nextMs else { return }
        transition.nextMs = context.nowMs + context.limits.ringStepPauseMs
        guard !transition.isDeciding,
            ring.allMembers.first(where: { context.peers.isAvailable($0.id) })?.id == context.identity.id,
            transition.copiers.isSubset(of: transition.held)
        else { return }
        transition.isDeciding = true
        let final = context.restingRing(next, of: ring.clusterID, epoch: Epoch(ring.epoch.rawValue + 1))
        decide(final, .end(final), &context)
    }

    /// A new owner holds all its keys.
    mutating func receive(_ done: RangesTransferred, from node: NodeID, _ context: inout NodeContext) {
        if done.epoch == context.ring?.epoch { transition.held.insert(node) }
    }
}

/// Where a joint epoch stands.
struct RingTransition {
    /// Members that have something to copy.
    var copiers: Set<NodeID> = []
    /// Members that have said that they hold everything.
    var held: Set<NodeID> = []
    /// Whether the final ring is being proposed.
    var isDeciding = false
    /// When to look again.
    var nextMs: UInt64 = 0

    /// No change is under way.
    init() {}

    /// The change that a ring is in, if any.
    init(_ ring: Ring) {
        guard let next = ring.next else { return }
        for segment in ring.segments {
            for node in segment.next ?? [] where segment.isCopied(by: node, ring.layout, next) {
                copiers.insert(node)
            }
        }
    }
}

extension Ring.Segment {
    /// Whether a node copies this range. Even a set that only shrinks needs one copier, which settles its transactions.
    package func isCopied(by node: NodeID, _ old: RingLayout, _ new: RingLayout) -> Bool {
        guard let next, next.first == node, next.sorted() != replicas.sorted(),
            !next.contains(where: { mustCopy($0, old, new) })
        else { return mustCopy(node, old, new) }
        return true
    }

    /// Whether a node has to copy this range before the new set decides alone: it had no copy, or too few of the new set
    /// would certainly have what a majority of the old one took. A majority of them must, not only one in each majority: the
    /// next change counts on it again.
    package func mustCopy(_ node: NodeID, _ old: RingLayout, _ new: RingLayout) -> Bool {
        guard let next, next.contains(node) else { return false }
        guard replicas.contains(node) else { return true }
        let kept = next.count { replicas.contains($0) }
        let certain = next.count - kept + max(0, old.quorum - (replicas.count - kept))
        return certain < new.quorum
    }
}
