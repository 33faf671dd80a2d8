import NodeCore
import Wire

/// A replica votes only on the cell that the plan has read, never against a promise, and never after it has said that it has no vote.
struct VotesAreEarned: Invariant {
    let name = "votes"

    private struct Word: Hashable {
        let node: Int
        let attempt: Ballot
    }

    /// What each node's journal has of each key, also of those of votes.
    private var states: [NodeKey: RegisterState] = [:]
    private var promises: [NodeKey: Ballot] = [:]
    private var voted: Set<Word> = []
    private var dropped: Set<Word> = []
    private var denied: Set<Word> = []

    mutating func check(_ event: ClusterEvent, in cluster: VirtualCluster) -> String? {
        switch event {
        case .started(let node):
            states = states.filter { $0.key.node != node }
            for (key, state) in cluster.virtualNodes[node].store.registers {
                states[NodeKey(node: node, key: key)] = state
            }
        case .applied(let node, .register(let key, let state)):
            states[NodeKey(node: node, key: key)] = state
            guard let vote = StoredVote(key, state), !vote.isCopy,
                voted.insert(Word(node: node, attempt: vote.plan.id)).inserted
            else { return nil }
            return fault(of: vote, at: node, cluster).map {
                "n\(node + 1) votes for \(Trace.ballot(vote.plan.id)) \($0)"
            }
        case .applied(let node, .forget(let key)):
            promises[NodeKey(node: node, key: key)] = nil
            guard let state = states.removeValue(forKey: NodeKey(node: node, key: key)) else { return nil }
            if let vote = StoredVote(key, state) { dropped.insert(Word(node: node, attempt: vote.plan.id)) }
            return state.accepted == nil || key.isLocal ? nil : earlyCollection(of: key, at: node, cluster)
        case .replied(let node, let request, let reply): return record(reply, to: request.message, of: node, cluster)
        default: break
        }
        return nil
    }

    private mutating func record(_ reply: Message, to request: Message, of node: Int, _ cluster: VirtualCluster)
        -> String?
    {
        switch (request, reply) {
        case (.prepare(let prepare), .promise):
            promises[NodeKey(node: node, key: prepare.key)] = max(
                promises[NodeKey(node: node, key: prepare.key)] ?? .zero, prepare.ballot)
        case (.voteRequest(let request), .voteAnswer(let answer)) where answer.outcome == .voted:
            let id = request.plan.id
            let isKept =
                cluster.virtualNodes[node].store.hasDurableVote(id) || dropped.contains(Word(node: node, attempt: id))
            return isKept ? nil : "n\(node + 1) reports a vote for \(Trace.ballot(id)) that is not on its disk"
        case (.voteRequest(let request), .voteAnswer(let answer)) where answer.outcome != .late:
            denied.insert(Word(node: node, attempt: request.plan.id))
        case (.voteQuery(let query), .voteAnswer(let answer)) where answer.outcome == .late:
            denied.insert(Word(node: node, attempt: query.id))
        default: break
        }
        return nil
    }

    private func fault(of vote: StoredVote, at node: Int, _ cluster: VirtualCluster) -> String? {
        if cluster.virtualNodes[node].store.hasLosses { return nil }
        if denied.contains(Word(node: node, attempt: vote.plan.id)) { return "after it has said that it would not" }
        for (entry, isOwned) in zip(vote.plan.keys, vote.owned) where isOwned {
            let place = NodeKey(node: node, key: entry.key)
            let accepted = states[place]?.accepted
            if accepted?.ballot ?? .zero != entry.expected { return "over another cell of \(entry.key)" }
            if entry.cell != nil, vote.plan.id <= promises[place] ?? .zero { return "below a promise for \(entry.key)" }
            guard let accepted, accepted.cell.content != .tombstone, let expiryMs = accepted.cell.expiryMs else {
                continue
            }
            if entry.isAlive, expiryMs <= cluster.wallMs(of: node) { return "although \(entry.key) has expired" }
            if !entry.isAlive, accepted.ballot.time.milliseconds < expiryMs {
                return "while \(entry.key) may still be renewed"
            }
        }
        return nil
    }

    private func earlyCollection(of key: Key, at node: Int, _ cluster: VirtualCluster) -> String? {
        let virtual = cluster.virtualNodes[node]
        guard let ring = virtual.node?.ring, ring.next == nil, ring.replicas(of: key.token).contains(node.nodeID),
            !virtual.store.hasLosses,
            virtual.store.votes.contains(where: {
                $0.plan.keys.contains { $0.key == key && $0.cell != nil && $0.expected != .zero }
            }),
            virtual.store.registers[key] == nil
        else { return nil }
        return "n\(node + 1) collects \(key), which one of its votes writes"
    }
}

extension StoredVote {
    /// Nil for any other register.
    init?(_ key: Key, _ state: RegisterState) {
        guard key.bytes.starts(with: Self.keyPrefix), let vote = state.accepted.flatMap({ try? StoredVote($0.cell) })
        else { return nil }
        self = vote
    }
}

extension MemoryStore {
    /// In no order.
    var votes: [StoredVote] { registers.compactMap(StoredVote.init) }

    func hasDurableVote(_ id: Ballot) -> Bool {
        durableRegisters.contains { $0.value.accepted?.ballot == id && $0.key.bytes.starts(with: StoredVote.keyPrefix) }
    }
}
