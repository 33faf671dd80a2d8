package import Wire

/// The value of `txn-decision/ID`, which binds every node once a majority has it.
package struct VoteDecision: Hashable, Sendable {
    private static let version: UInt8 = 1

    /// False for an abort.
    package let isCommit: Bool
    /// Whether nothing depends on it any more, so that it expires.
    let isFinished: Bool

    /// The register of an attempt's decision.
    package static func key(of id: Ballot) -> Key { SystemKeys.decision.key(id.description) }

    /// Nil for a register without a decision. One that has expired is still true.
    package init?(_ cell: Cell?) {
        guard let cell, case .value(let bytes) = cell.content, bytes.count == 2, bytes[0] == Self.version else {
            return nil
        }
        (isCommit, isFinished) = (bytes[1] == 1, cell.expiryMs != nil)
    }

    /// Only its coordinator could commit a slow attempt, so that abort is finished at once.
    init(proposingCommit isCommit: Bool, of plan: VotePlan) {
        (self.isCommit, isFinished) = (isCommit, !isCommit && plan.isSlow)
    }

    init(finishingCommit isCommit: Bool) { (self.isCommit, isFinished) = (isCommit, true) }

    /// The decision that is in force after this one was proposed; nil if that is unknown.
    func chosen(by result: OperationResult) -> VoteDecision? {
        guard case .written(let answer) = result else { return nil }
        return answer.applied ? self : VoteDecision(answer.current)
    }

    /// A finished decision outlives every message, round and proposal of its attempt.
    func store(for id: Ballot, if condition: Condition, _ requester: Requester, _ context: inout NodeContext) {
        let ttlMs = 4 * context.limits.operationAgeMaxMs + 2 * context.limits.clockDriftMaxMs
        let change = RegisterChange.put(
            value: [Self.version, isCommit ? 1 : 0], ttlMs: isFinished ? ttlMs : nil, condition: condition)
        context.start(.write(change, .quorum), key: Self.key(of: id), for: requester)
    }
}
