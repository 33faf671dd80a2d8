package import Wire

/// What the shell sees of a node.
extension Node {
    /// This node as its peers know it.
    package var identity: PeerIdentity { context.identity }

    /// Hands over what is to be done, as the shell does after each input. `buffer` must be empty; its storage serves the next
    /// outputs.
    package mutating func takeOutputs(into buffer: inout [NodeOutput]) { swap(&context.outputs, &buffer) }

    /// When the journal's next sync is due. It is `mutating` for the reason given at `client(of:)`.
    package mutating func syncDemand() -> SyncDemand { context.syncDemand }

    /// The promises that the replica has given without storing them.
    package var unstoredPromises: UnstoredPromises { context.promises }

    /// The bounds and times it goes by.
    package var limits: CoreLimits { context.limits }

    /// The ring in force.
    package var ring: Ring? { context.ring }

    /// What the last `NodeInput.unreached` said.
    package var isUnreached: Bool { context.peers.isUnreached }

    /// Whether the node has just started and does not vote yet, because peers have not reported their marks.
    package var isAwaitingMarks: Bool { context.isAwaitingMarks }

    /// The cluster's clock as this node has it.
    package var clock: HybridClock { context.clock }

    /// A time that an earlier run has reached, in milliseconds since 1970: promises were made up to there.
    package var earlierTimeMs: UInt64 {
        let leadMs = context.limits.ballotCeilingLeadMs + context.limits.clockDriftMaxMs
        return context.ceiling.floor.milliseconds - min(leadMs, context.ceiling.floor.milliseconds)
    }

    /// What was counted since the start.
    package var counters: CounterTable<CoreCounter> { context.counters }

    /// The time and ring epoch for a frame that is being sent.
    package mutating func stamp() -> (time: HybridTime, epoch: Epoch) {
        (context.stamp(), context.epoch)
    }

    /// The client's request for which this node has asked others under `request`; nil when it was for itself, or is over.
    ///
    /// It changes nothing. It is `mutating` since it is called for every frame: a method that is not would get a copy of this
    /// value from whoever keeps it in an object.
    package mutating func client(of request: RequestID) -> (channel: ChannelID, request: RequestID)? {
        switch coordinator.operations.find(request)?.requester {
        case .client(let channel, let asked): (channel, asked)
        case .transaction(let step): transactions.client(of: step)
        default: nil
        }
    }

    /// Numbers for requests to other nodes that are not the core's: no operation has them.
    package static func foreignRequest(_ number: UInt32) -> RequestID { OperationTable.foreignRequest(number) }

    /// The number of such a request, as long as numbers stay below 16,383; 0 for the core's own.
    package static func number(ofForeign request: RequestID) -> UInt32 { OperationTable.number(ofForeign: request) }

    /// Partitions of which something is kept in memory.
    package var partitionCount: Int { partitions.partitionCount }

    /// Whether this node leads partitions that another one could lead.
    package var leadsWithOthers: Bool { partitions.leadsWithOthers }

    /// Whether requests are being worked on. Background work goes on after a restart.
    package var isBusy: Bool {
        coordinator.operations.count > coordinator.awaitingLate + repair.operationsInFlight || context.gate.count > 0
            || partitions.hasPacedPublishes || transactions.isBusy
    }

    /// Whether a key's turn is taken although no operation runs, which would block the key for good.
    package var hasOrphanedTurn: Bool { coordinator.operations.count == 0 && !coordinator.queues.isEmpty }

    private var overdueGauges: [NodeStatistics.Item] {
        let sinceMs =
            replica.voter.table.overdue(context).map(\.sinceMs)
            + [transactions.migration.obstacle?.sinceMs].compactMap(\.self)
        return [
            Statistic.transactionsOverdue.item(sinceMs.count),
            Statistic.transactionOverdueMs.item(context.nowMs - (sinceMs.min() ?? context.nowMs)),
        ]
    }

    /// What stands where at the moment, by name.
    package var gauges: [NodeStatistics.Item] {
        coordinator.gauges + partitions.gauges(context) + context.gauges + replica.gauges(context) + watches.gauges
            + disk.gauges(context) + distances.gauges(context) + transactions.gauges + overdueGauges + pins.gauges
            + context.spaceGauges
            + repair.gauges(context) + scrubber.statistics + timers.statistics(context)
    }
}
