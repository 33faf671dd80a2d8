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

/// A decision outlives its votes unfinished if the node that drops the last of them crashes. Repair comes across it later.
extension NodeContext {
    /// Reads the old decisions without an expiry. The page has no values.
    mutating func reviewDecisions(in page: RegisterPage) {
        for item in page.items where item.key.isSystem && SystemKeys(item.key) == .decision && hasRoomForBackgroundWork
        {
            let name = String(decoding: item.key.bytes.dropFirst(SystemKeys.decision.prefix.count), as: UTF8.self)
            guard let cell = item.state.accepted?.cell, cell.content != .tombstone, cell.expiryMs == nil,
                let id = Ballot(name),
                id.time.milliseconds + limits.operationAgeMaxMs < wallMs
            else { continue }
            start(.read(.quorum), key: item.key, for: .transaction(.oldDecision(id)))
        }
    }

    /// Asks every member for its vote on an attempt with an unfinished decision. One that has none will give none.
    mutating func askForVotes(on id: Ballot, after result: OperationResult) {
        guard case .read(let found) = result, let decision = VoteDecision(found?.cell), !decision.isFinished,
            let nodes = ring?.allMembers.map(\.id)
        else { return }
        start(
            .fanOut(.voteQuery(VoteQuery(id: id)), ReplicaSet(nodes, quorum: nodes.count)),
            key: VoteDecision.key(of: id),
            for: .transaction(.remainingVotes(id, isCommit: decision.isCommit)))
    }

    mutating func finishDecision(of id: Ballot, isCommit: Bool, after result: OperationResult) {
        guard case .answers(let answers) = result, answers.allSatisfy({ $0 == .voteAnswer(VoteAnswer(outcome: .late)) })
        else { return }
        VoteDecision(finishingCommit: isCommit).store(for: id, if: .none, .nobody, &self)
    }
}
