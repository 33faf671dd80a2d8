package import Wire

/// The votes in an image of the cluster, judged as a recovery after a crash at that moment would.
package struct FoundVotes: Sendable {
    private struct Attempt {
        var votes: [StoredVote] = []
        var holders: [NodeID] = []
        var decision: VoteDecision?
    }

    /// By the keys of their decisions.
    private var attempts: [Key: Attempt] = [:]

    /// None yet.
    package init() {}

    /// Whether no decision matters.
    package var isEmpty: Bool { attempts.isEmpty }

    /// Adds a node's vote.
    package mutating func add(_ vote: StoredVote, of node: NodeID) {
        let key = VoteDecision.key(of: vote.plan.id)
        attempts[key, default: Attempt()].votes.append(vote)
        attempts[key]?.holders.append(node)
    }

    /// Adds a key of `SystemKeys.decision`, after all votes.
    package mutating func add(decision cell: Cell, at key: Key) { attempts[key]?.decision = VoteDecision(cell) }

    /// The votes of each committed attempt, in the order of their ids. An image with a majority of every key proves each commit.
    /// For any other, `guess` judges the remaining attempts by the nodes that have their votes.
    package func committed(in ring: Ring, guess: (VotePlan, [NodeID]) -> Bool = { _, _ in false }) -> [[StoredVote]] {
        attempts.values.sorted { $0.votes[0].plan.id < $1.votes[0].plan.id }.filter { attempt in
            let plan = attempt.votes[0].plan
            if attempt.votes.contains(where: \.isCopy) { return true }
            if let decision = attempt.decision { return decision.isCommit }
            return plan.isProvableByVotes(in: ring) && Electorate(named: plan).hasMajorityOfEach(attempt.holders)
                || guess(plan, attempt.holders)
        }.map(\.votes)
    }
}
