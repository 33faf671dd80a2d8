import Wire

/// Keeps a key free for a writer that has lost it to rivals, so that none starves. Safety does not depend on it.
struct VoteTurns {
    private struct Claim {
        /// Zero for a plain conditional write.
        let attempt: Ballot
        /// When the transaction began, in milliseconds since 1970.
        let sinceMs: UInt64
        let writes: Bool
        /// By the monotonic clock.
        let endMs: UInt64

        var isPlain: Bool { attempt == .zero }

        func precedes(_ request: VoteRequest) -> Bool {
            isPlain || (sinceMs, attempt.node) < (request.sinceMs, request.plan.id.node)
        }
    }

    /// A full table takes no further claim.
    private static let claimsMax = 4_096

    private var claims: [Key: Claim] = [:]
    /// A plain writer may not use its turn, so the next one waits until this time.
    private var restEndsMs: [Key: UInt64] = [:]

    var isEmpty: Bool { claims.isEmpty && restEndsMs.isEmpty }

    /// Whether a vote has to leave one of its keys to an older rival. A coordinator orders its own transactions itself.
    func isReserved(_ entry: VotePlan.Entry, against request: VoteRequest, nowMs: UInt64) -> Bool {
        guard let claim = claims[entry.key], nowMs < claim.endMs, !VoteMutation.voteIgnoresTurn.isOn else {
            return false
        }
        return claim.attempt.node != request.plan.id.node && claim.precedes(request)
            && (claim.writes || entry.cell != nil)
    }

    /// Whether a transaction has the turn, for which conditional writes wait.
    func isClaimedByTransaction(_ key: Key, nowMs: UInt64) -> Bool {
        claims[key].map { !$0.isPlain && nowMs < $0.endMs } ?? false
    }

    /// A refused request claims a turn. One that gets its vote only takes over its coordinator's, so that its commit ends that.
    mutating func claim(_ entry: VotePlan.Entry, for request: VoteRequest, isRefused: Bool, nowMs: UInt64) {
        let present = claims[entry.key]
        if isRefused, let present, nowMs < present.endMs, present.precedes(request) { return }
        guard isRefused || present?.attempt.node == request.plan.id.node else { return }
        guard present != nil || claims.count < Self.claimsMax else { return }
        let endMs = nowMs + UInt64(request.turnMs)
        claims[entry.key] = Claim(
            attempt: request.plan.id, sinceMs: request.sinceMs, writes: entry.cell != nil, endMs: endMs)
    }

    /// Unused turns take at most a fifth of a key's time.
    mutating func claimForPlainWriter(_ key: Key, forMs: UInt64, nowMs: UInt64) {
        guard nowMs >= max(claims[key]?.endMs ?? 0, restEndsMs[key] ?? 0),
            claims.count + restEndsMs.count < Self.claimsMax,
            !VoteMutation.plainWriterClaimsNoTurn.isOn
        else { return }
        grantToPlainWriter(key, untilMs: nowMs + forMs)
        restEndsMs[key] = nowMs + 5 * forMs
    }

    /// Replaces any other turn.
    mutating func grantToPlainWriter(_ key: Key, untilMs: UInt64) {
        guard claims[key] != nil || claims.count < Self.claimsMax, !VoteMutation.plainWriterClaimsNoTurn.isOn else {
            return
        }
        claims[key] = Claim(attempt: .zero, sinceMs: 0, writes: true, endMs: untilMs)
    }

    /// A refused comparison only commits the present cell again, so its turn lasts for the client's retry.
    mutating func endTurn(usedBy accept: Accept) {
        guard accept.isChange else { return }
        restEndsMs[accept.key] = nil
        if claims[accept.key]?.isPlain == true { claims[accept.key] = nil }
    }

    mutating func endTurns(of attempt: Ballot) {
        if !claims.isEmpty { claims = claims.filter { $0.value.attempt != attempt } }
    }

    mutating func dropEnded(nowMs: UInt64) {
        claims = claims.filter { nowMs < $0.value.endMs }
        restEndsMs = restEndsMs.filter { nowMs < $0.value }
    }
}

extension Accept {
    /// False if it only commits a present cell again, as a refused comparison does.
    var isChange: Bool { cell.version.time == ballot.time }
}

extension RegisterCoordinator {
    /// Suspends a client's conditional write during a transaction's turn. A queue's receives would otherwise starve its acks.
    mutating func waitForVoteTurn(_ operation: Operation, _ context: inout NodeContext) -> Bool {
        let limits = context.limits.transactions
        guard case .client = operation.requester, operation.isConditional, !VoteMutation.plainWriterIgnoresTurn.isOn,
            context.nowMs < operation.startedMs + limits.overdueMs / 2,
            context.voteTurns.isClaimedByTransaction(operation.key, nowMs: context.nowMs)
        else { return false }
        suspend(operation, untilMs: context.nowMs + 1, &context)
        return true
    }
}
