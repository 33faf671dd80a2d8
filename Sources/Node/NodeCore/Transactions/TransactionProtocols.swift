import Wire

/// Hands a node's transactions to the protocol that `CoreLimits.Transactions.usesVotes` selects.
struct TransactionProtocols {
    var holds: TransactionCoordinator
    var votes: VoteCoordinator
    private let usesVotes: Bool

    init(limits: CoreLimits.Transactions) {
        (holds, votes, usesVotes) = (
            TransactionCoordinator(limits: limits), VoteCoordinator(limits: limits), limits.usesVotes
        )
    }

    var isBusy: Bool { holds.isBusy || votes.isBusy }

    var isIdle: Bool { usesVotes ? votes.isIdle : holds.isIdle }

    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] { usesVotes ? votes.gauges : holds.gauges(context) }

    mutating func transact(
        _ body: Transact, waitsForRecords: Bool, for channel: ChannelID, _ id: RequestID, _ context: inout NodeContext
    ) {
        guard usesVotes else {
            return holds.transact(body, waitsForRecords: waitsForRecords, for: channel, id, &context)
        }
        votes.transact(body, waitsForRecords: waitsForRecords, for: channel, id, &context)
    }

    mutating func handle(
        _ step: TransactionStep, _ result: OperationResult, stampMs: UInt64, _ context: inout NodeContext
    ) {
        guard usesVotes else { return holds.handle(step, result, stampMs: stampMs, &context) }
        votes.handle(step, result, stampMs: stampMs, &context)
    }

    /// Starts the attempts that have waited for a ballot.
    mutating func startWaiting(_ context: inout NodeContext) {
        usesVotes ? votes.resumeAttempts(&context) : holds.startWaiting(&context)
    }

    mutating func tick(_ context: inout NodeContext) { usesVotes ? votes.tick(&context) : holds.tick(&context) }

    mutating func dropUnusedPrimaries(_ context: NodeContext) {
        holds.dropUnusedPrimaries(context)
        votes.dropUnusedPrimaries(context)
    }
}
