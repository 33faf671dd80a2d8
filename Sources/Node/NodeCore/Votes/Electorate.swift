import Wire

/// The different replica sets of an attempt's keys and partitions. A commit needs a majority of each.
struct Electorate {
    private(set) var sets: [ReplicaSet] = []
    /// The members of all sets, each once.
    private(set) var nodes: [NodeID] = []

    /// Under the ring in force, where a moving key has two majorities.
    init(of keys: [Key], _ context: NodeContext) {
        for key in keys { add(context.replicaSet(of: key)) }
    }

    /// The sets that have voted on a fast attempt.
    init(named plan: VotePlan) {
        for set in plan.sets { add(ReplicaSet(set.nodes, quorum: set.nodes.count / 2 + 1)) }
    }

    /// The sets that a plan names, in an order that does not depend on the ring's.
    static func sets(of keys: [Key], in ring: Ring) -> [VotePlan.Voters] {
        var found: [VotePlan.Voters] = []
        for key in keys {
            let set = VotePlan.Voters(nodes: ring.replicas(of: key.token).sorted())
            if !found.contains(set) { found.append(set) }
        }
        return found
    }

    var isJoint: Bool { sets.contains { $0.new != 0 } }

    func hasMajorityOfEach(_ some: [NodeID]) -> Bool { sets.allSatisfy { $0.isQuorum($0.bits(some.contains)) } }

    /// Whether some set has no majority without these nodes.
    func isBlocked(by some: [NodeID]) -> Bool { !hasMajorityOfEach(nodes.filter { !some.contains($0) }) }

    private mutating func add(_ set: ReplicaSet) {
        guard !sets.contains(where: { $0.nodes == set.nodes && $0.new == set.new }) else { return }
        sets.append(set)
        nodes += set.nodes.filter { !nodes.contains($0) }
    }
}

extension VotePlan {
    /// Whether its votes alone can show that it has committed. A change of its sets has stored a decision for it first.
    func isProvableByVotes(in ring: Ring) -> Bool { !isSlow && sets == Electorate.sets(of: votedKeys, in: ring) }
}
