import Wire

/// How the first ring comes to be: once the initial members see each other, each votes durably, and for one set of initial members
/// only. Any two sets of more than half of the seed list share a node, so no two rings can both have every vote. That holds
/// among seeds alone: a node that is none only joins.
///
/// Votes are lost with their disks. Where the initial members are fewer than the seeds, or one node alone, emptied nodes could
/// vote again beside a ring that is in force. Such nodes first search for that ring: see `hasSearchedForRing`.
struct Bootstrap {
    /// Who has voted for the ring that this node proposes.
    var votes: [NodeID] = []
    /// The ring it proposes.
    var proposal: Ring?
    /// The journal's entry of the own vote; nothing that follows from the vote leaves before it is durable.
    var votedAt = JournalSequence.start
    /// When it proposes again.
    var nextMs: UInt64 = 0
    /// Whether it has said that it is not part of the ring.
    var hasNotedOutsider = false
    /// Whether this node has been in a ring that it cannot read any more: it must not found another one.
    var isBarred = false
    /// When the search for an existing ring ends at the earliest; nil before the first tick.
    var searchEndMs: UInt64?
    /// Members that have sent a bootstrap request, which only a node without a ring does.
    var nodesWithoutRing: [NodeID] = []
    /// The initial members of `proposal`, as the membership described them.
    var founders: [PeerIdentity] = []
    /// When the members that have not voted get the proposal again.
    var nextProposalMs: UInt64 = 0
    var questionTurn = 0

    /// Nodes that are asked for a ring at a time. Each may answer with a whole ring, which takes milliseconds to decode.
    static let questionsMax = 8
}

extension RingManager {
    /// Without a ring: proposes one to the initial members, and asks whether there is one already.
    mutating func tickBootstrap(_ context: inout NodeContext) {
        guard context.ring == nil, context.nowMs >= bootstrap.nextMs else { return }
        bootstrap.nextMs = context.nowMs + limits.bootstrapIntervalMs
        let nodes = context.peers.members.filter { $0.identity.role == .node && $0.state == .alive }.map(\.identity)
        if bootstrap.searchEndMs == nil { bootstrap.searchEndMs = context.nowMs + limits.bootstrapSearchMs }
        bootstrap.nodesWithoutRing.removeAll { context.peers.state(of: $0) == nil }
        let founders = founders(among: nodes.filter { context.peers.isSeed($0.id) }, context)
        if founders.map(\.id) != bootstrap.founders.map(\.id) { (bootstrap.votes, bootstrap.nextProposalMs) = ([], 0) }
        if Swift.exchange(&bootstrap.founders, with: founders) != founders { bootstrap.proposal = nil }
        // The initial member with the lowest id collects the votes; the others only ask whether the ring is in force yet.
        guard !bootstrap.isBarred, hasSearchedForRing(context), founders.first?.id == context.identity.id else {
            return askForRing(nodes, &context)
        }
        let candidate = bootstrap.proposal ?? candidate(of: founders, context)
        bootstrap.proposal = candidate
        guard let sequence = vote(for: candidate, context) else { return askForRing(nodes, &context) }
        // Who founds alone has no other votes to wait for, only its own.
        if candidate.members.count == 1, sequence > context.gate.durable { bootstrap.nextMs = context.nowMs }
        if !bootstrap.votes.contains(context.identity.id) { bootstrap.votes.append(context.identity.id) }
        if context.nowMs >= bootstrap.nextProposalMs {
            bootstrap.nextProposalMs =
                context.nowMs + limits.bootstrapIntervalMs * UInt64(founders.count / Bootstrap.questionsMax)
            for member in candidate.members where !bootstrap.votes.contains(member.id) {
                context.send(.bootstrapRequest(BootstrapRequest(ring: candidate)), to: member.id)
            }
        }
        formIfUnanimous(&context)
    }

    /// Whether this node may vote: the members of an existing ring have had the time to reconnect, and every living node has shown
    /// that it has no ring. A node that has one answers `askForRing` with it instead.
    private func hasSearchedForRing(_ context: NodeContext) -> Bool {
        guard limits.bootstrapSearchMs > 0 else { return true }
        guard let endMs = bootstrap.searchEndMs, context.nowMs >= endMs else { return false }
        return context.peers.members.allSatisfy { member in
            member.identity.role != .node || member.state != .alive || member.identity.id == context.identity.id
                || bootstrap.nodesWithoutRing.contains(member.identity.id)
        }
    }

    /// A node that is no initial member, or came back when too few of them are here, may still hear of a ring that is in force:
    /// what it proposes is a ring of itself alone, for which nobody else votes.
    private mutating func askForRing(_ nodes: [PeerIdentity], _ context: inout NodeContext) {
        let own = RingMember(
            id: context.identity.id, name: context.identity.name, address: context.identity.address,
            zone: context.identity.zone, virtualNodes: 1)
        let question = Ring(
            clusterID: .none, epoch: Epoch(1), replicationFactor: context.limits.replicationFactor, members: [own])
        let others = nodes.filter { $0.id != context.identity.id }
        for _ in others.prefix(Bootstrap.questionsMax) {
            let node = others[bootstrap.questionTurn % others.count]
            bootstrap.questionTurn += 1
            context.send(.bootstrapRequest(BootstrapRequest(ring: question)), to: node.id)
        }
    }

    /// The initial members in the order of their ids; none while too few seeds are here.
    private func founders(among seeds: [PeerIdentity], _ context: NodeContext) -> [PeerIdentity] {
        guard seeds.count >= context.limits.bootstrapExpect else { return [] }
        return Array(seeds.sorted { $0.id < $1.id }.prefix(context.limits.bootstrapExpect))
    }

    /// The ring of the initial members, which follows from who they are.
    private func candidate(of initialMembers: [PeerIdentity], _ context: NodeContext) -> Ring {
        var writer = ByteWriter()
        writer.text(context.clusterName)
        for initialMember in initialMembers { writer.integer(initialMember.id.rawValue) }
        let id = ClusterID(high: XXH64.hash(writer.bytes, seed: 1), low: XXH64.hash(writer.bytes, seed: 2))
        let members = initialMembers.map {
            RingMember(
                id: $0.id, name: $0.name, address: $0.address, zone: $0.zone, virtualNodes: context.limits.virtualNodes)
        }
        let layout = RingLayout(
            spreading: members, replicationFactor: context.limits.replicationFactor, by: context.placementRule)
        return context.restingRing(layout, of: id, epoch: Epoch(1))
    }

    /// Votes; says when the vote is durable, or nil when this node has voted for other initial members.
    private mutating func vote(for ring: Ring, _ context: NodeContext) -> JournalSequence? {
        let stored = context.store.fact(.bootstrapVote)
        if stored == ring.encoded { return bootstrap.votedAt }
        if let stored, let previous = Ring(encoded: stored) {
            guard previous.members.map(\.id) == ring.members.map(\.id) else { return nil }
        }
        bootstrap.votedAt = context.store.apply(.fact(.bootstrapVote, ring.encoded))
        return bootstrap.votedAt
    }

    /// Another initial member proposes, or asks.
    mutating func receive(_ request: BootstrapRequest, from node: NodeID, _ context: inout NodeContext) {
        if let ring = context.ring {
            return context.send(.bootstrapVote(BootstrapVote(agreed: false, ring: ring)), to: node)
        }
        if !bootstrap.nodesWithoutRing.contains(node) { bootstrap.nodesWithoutRing.append(node) }
        guard context.peers.isSeed(context.identity.id), hasSearchedForRing(context),
            request.ring.members.contains(where: { $0.id == context.identity.id }),
            request.ring.members.first?.id == node
        else {
            return
        }
        guard let sequence = vote(for: request.ring, context) else {
            return context.send(.bootstrapVote(BootstrapVote(agreed: false, ring: nil)), to: node)
        }
        let output = NodeOutput.send(node, .oneWay, .bootstrapVote(BootstrapVote(agreed: true, ring: nil)))
        if sequence > context.gate.durable {
            context.gate.hold(.output(output), until: sequence)
        } else {
            context.outputs.append(output)
        }
    }

    /// An initial member has voted, or knows the ring.
    mutating func receive(_ vote: BootstrapVote, from node: NodeID, _ context: inout NodeContext) {
        guard context.ring == nil else { return }
        if let ring = vote.ring {
            guard !ring.members.isEmpty else { return }
            return vote.agreed ? found(ring, &context) : install(ring, &context)
        }
        guard let proposal = bootstrap.proposal, proposal.members.contains(where: { $0.id == node }) else { return }
        guard vote.agreed else {
            return context.note(
                .error,
                "\(context.name(of: node)) has voted for other initial members: start all nodes with the same --bootstrap-expect and seeds, or empty its data directory"
            )
        }
        if !bootstrap.votes.contains(node) { bootstrap.votes.append(node) }
        formIfUnanimous(&context)
    }

    /// Installs the ring of a new cluster, in which no earlier release has left anything.
    private mutating func found(_ ring: Ring, _ context: inout NodeContext) {
        context.markSlotsFinished()
        install(ring, &context)
    }

    private mutating func formIfUnanimous(_ context: inout NodeContext) {
        guard context.ring == nil, bootstrap.votedAt <= context.gate.durable, let proposal = bootstrap.proposal,
            proposal.members.allSatisfy({ bootstrap.votes.contains($0.id) })
        else { return }
        found(proposal, &context)
        for member in proposal.members where member.id != context.identity.id {
            context.send(.bootstrapVote(BootstrapVote(agreed: true, ring: proposal)), to: member.id)
        }
    }
}
