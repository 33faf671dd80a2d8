import Wire

/// Which step of the transaction protocol an operation's result belongs to.
enum TransactionStep {
    /// A plain read of the idempotency key.
    case outcome(request: UInt64)
    /// Whether a partition takes records, asked after so many failures of the request.
    case health(request: UInt64, failures: Int)
    case attempt(UInt64, VoteAttempt.Step)
    case settlement(UInt64, VoteSettlement.Step)
    /// Whether the records of a stored outcome are published.
    case replay(request: UInt64)
    /// A decision that may be unfinished, and whether any node still has a vote on its attempt.
    case oldDecision(Ballot)
    case remainingVotes(Ballot, isCommit: Bool)
    indirect case migration(SlotMigration.Step)
    indirect case configuration(PrimaryCalls.Call)
    indirect case primary(PrimaryCalls.Call)
}

extension NodeContext {
    /// Sends a request to one node, which may be this one.
    mutating func call(_ node: NodeID, _ message: Message, about key: Key, for requester: Requester) {
        start(.fanOut(message, ReplicaSet([node], quorum: 1)), key: key, for: requester)
    }
}

extension OperationResult {
    /// The response to `NodeContext.call`.
    var response: Message? { if case .answers(let answers) = self { answers.first ?? nil } else { nil } }

    var error: ErrorMessage? {
        if case .failed(let code, let detail) = self { ErrorMessage(code: code, detail: detail) } else { nil }
    }
}
