package import Wire

/// Commands and claims of one partition, folded into one request. Its results hold only once the cluster has confirmed it.
package struct QueueRound: Sendable {
    /// What confirms a round.
    package enum Request: Hashable, Sendable {
        /// A compare-and-set of the new state.
        case write([UInt8], if: Condition)
        /// The same as a transaction that also closes dead letters.
        case redrive(RedriveCommit)
        /// A quorum read that finds the cached version, because the round changes nothing but has commands to answer.
        case read
    }

    /// Nil when there is nothing to change and nothing to confirm.
    package let request: Request?
    /// The result of each command.
    package let results: [QueueCommandResult]
    package let deal: QueueDeal
    package let state: QueueState
    /// Whether the round counts further messages as lost.
    package let addsLoss: Bool
    fileprivate let base: Ballot?
    fileprivate let tokens: [UInt64]
}

/// A client's copy of a partition's register. It may be stale: a round that is planned on it is then refused, and planned again.
/// A client has one round of a partition under way at a time.
package struct QueueRegister: Sendable {
    /// The cluster's response to a round's request.
    package enum Outcome: Sendable {
        /// The write was applied. It has no version when a later write has replaced it already.
        case applied(Ballot?)
        /// The read, or the refused write, found this.
        case found(Cell?)
        /// The write may have been applied, or may still be.
        case unknown
    }

    /// What became of a round.
    package enum Conclusion: Hashable, Sendable {
        /// Its results hold.
        case confirmed
        /// Its results are void. Its commands can be planned again, and its claims with new tokens.
        case void
        /// The register was deleted, and so was the queue.
        case deleted
    }

    /// Tokens in doubt that are remembered. Messages under a forgotten one come back at their deadline.
    private static let doubtedTokensMax = 4_096

    package private(set) var state: QueueState
    /// Nil while the register is not known to exist.
    package private(set) var version: Ballot?
    /// Tokens of writes with an unknown outcome. No worker has their messages, so the next round releases them.
    private var doubtedTokens: [UInt64] = []

    /// The copy of a register that was never written.
    package init(initial state: QueueState) { self.state = state }

    /// Whether a round is needed even without commands and claims.
    package var isInDoubt: Bool { !doubtedTokens.isEmpty }

    /// Applies the commands and then serves the claims, on a copy of the state.
    package func plan(
        _ commands: [QueueCommand], _ claims: [QueueClaim], records: QueueRecords, policy: QueuePolicy,
        cuts: LogCuts = LogCuts(), nowMs: UInt64
    ) -> QueueRound {
        var next = state
        next.follow(cuts, nowMs: nowMs)
        next.release(tokens: doubtedTokens)
        var closure: LetterClosure?
        let results = commands.map { command in
            // Two redrives would replace the same closed letters.
            guard closure == nil || command.closure == nil else { return QueueCommandResult(stale: [0]) }
            let shelfID = next.lastShelfID
            let result = next.apply(command, policy, records: records, nowMs: nowMs)
            if next.lastShelfID != shelfID { closure = closure ?? command.closure }
            return result
        }
        let deal = QueueDeal(&next, claims: claims, records: records, policy: policy, nowMs: nowMs)
        var request: QueueRound.Request?
        if let closure, !QueueMutation.queueRedriveLeavesLetterOpen.isOn {
            request = .redrive(RedriveCommit(state: next.encoded, base: version, closure: closure))
        } else if isInDoubt || next != state {
            // A write in doubt could still be applied. Only another write on the same version rules that out.
            request = .write(next.encoded, if: version.map { .version($0) } ?? .absent)
        } else if !commands.isEmpty {
            request = .read
        }
        return QueueRound(
            request: request, results: results, deal: deal, state: next, addsLoss: next.lost > state.lost,
            base: version,
            tokens: deal.handouts.compactMap(\.first?.delivery.token))
    }

    /// Takes in the outcome of a round's request. Throws when the register holds something unreadable.
    package mutating func conclude(_ round: QueueRound, _ outcome: Outcome) throws(WireError) -> Conclusion {
        switch outcome {
        case .applied(let written):
            doubtedTokens = []
            if let written, written > version ?? .zero { (state, version) = (round.state, written) }
            return .confirmed
        case .found(let cell):
            if round.request == .read, QueueMutation.queueTrustsCache.isOn { return .confirmed }
            guard let cell, case .value(let bytes) = cell.content else {
                return round.base != nil ? .deleted : round.request == .read ? .confirmed : .void
            }
            try observe(bytes, version: cell.version)
            return round.request == .read && cell.version == round.base ? .confirmed : .void
        case .unknown:
            doubtedTokens = (doubtedTokens + round.tokens).suffix(Self.doubtedTokensMax)
            return .void
        }
    }

    /// Takes in a value that a read or a watch has found. Returns false when the copy was at least as new.
    @discardableResult
    package mutating func observe(_ bytes: [UInt8], version found: Ballot) throws(WireError) -> Bool {
        guard found > version ?? .zero else { return false }
        state = try QueueState(bytes)
        version = found
        return true
    }
}
