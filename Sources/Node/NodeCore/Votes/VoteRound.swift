import Wire

/// Counts the voters' responses to one plan, and says what its coordinator may conclude from them.
struct VoteRound {
    enum Conclusion {
        /// All have voted on a fast attempt, which has thereby committed.
        case committed
        /// No node can ever commit it, so no decision is needed.
        case aborted
        case propose(commit: Bool)
    }

    let plan: VotePlan
    let electorate: Electorate
    let startedMs: UInt64
    /// The keys of which a voter has another cell.
    private(set) var staleKeys: [Key] = []
    /// Why the attempt fails, if it does. A refusal says more than a lost connection.
    private(set) var failure = ErrorMessage(code: .noQuorum, detail: "too few replicas have voted in time")
    private var outstanding: [NodeID]
    private var voted: [NodeID] = []
    private var refused: [NodeID] = []
    /// When the remaining responses could only save the decision's sync any more.
    private var settledMs: UInt64?

    init(_ plan: VotePlan, among electorate: Electorate, nowMs: UInt64) {
        (self.plan, self.electorate, startedMs, outstanding) = (plan, electorate, nowMs, electorate.nodes)
    }

    mutating func record(_ result: OperationResult, of node: NodeID, _ context: NodeContext) {
        outstanding.removeAll { $0 == node }
        guard case .voteAnswer(let answer)? = result.response else {
            if refused.isEmpty, let error = result.error { failure = error }
            return
        }
        let name = context.name(of: node)
        switch answer.outcome {
        case .voted: return voted.append(node)
        case .late: if !VoteMutation.lateCountsAsRefusal.isOn { return }
        case .contended: failure = ErrorMessage(code: .contended, detail: "other writers use the same keys")
        case .overloaded: failure = ErrorMessage(code: .overloaded, detail: "\(name) has no room for more transactions")
        case .readOnly:
            failure = ErrorMessage(code: .readOnly, detail: "\(name) takes no writes: its disk is full or has failed")
        case .partitionUnavailable:
            let detail = "a partition has not taken the records of earlier transactions: run 'stormo doctor'"
            failure = ErrorMessage(code: .noQuorum, detail: detail)
        }
        refused.append(node)
        staleKeys += answer.stale.map(Int.init).filter(plan.keys.indices.contains).map { plan.keys[$0].key }
    }

    /// Nil while further responses are worth the wait.
    mutating func conclude(_ context: NodeContext) -> Conclusion? {
        let hasMajority = electorate.hasMajorityOfEach(voted)
        let isUnanimous = voted.count == electorate.nodes.count || hasMajority && VoteMutation.fastPathOnMajority.isOn
        if isUnanimous, !plan.isSlow || VoteMutation.slowAttemptCommitsFast.isOn { return .committed }
        if electorate.isBlocked(by: refused) || !refused.isEmpty && VoteMutation.abortAfterOneRefusal.isOn {
            return .aborted
        }
        let isOverdue = context.nowMs >= startedMs + context.limits.transactions.overdueMs
        guard hasMajority || isOverdue || !electorate.hasMajorityOfEach(voted + outstanding) else { return nil }
        if plan.isSlow { return hasMajority ? .propose(commit: true) : .aborted }
        let sinceMs = settledMs ?? context.nowMs
        settledMs = sinceMs
        let canSaveSync =
            !outstanding.isEmpty && (!hasMajority || voted.count + outstanding.count == electorate.nodes.count)
        // The others get as long again as the majority took.
        if canSaveSync, !isOverdue, context.nowMs <= sinceMs + max(sinceMs - startedMs, 2) { return nil }
        return .propose(commit: hasMajority)
    }
}
