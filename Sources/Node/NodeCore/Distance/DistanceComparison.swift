import Wire

/// Lets a node trail that is many times farther from a quorum than its peers are (docs/internals/distances.md).
///
/// Each node judges only itself. A report follows a round trip to a far peer, so nodes on one site exchange none.
struct DistanceComparison {
    private var roundTrips = RoundTrips()
    private var reports = LatestReports<DistanceReport>()
    /// Set while this node is distant. Each review that confirms the distance moves it on.
    private var distantUntilMs: UInt64?

    func gauges(_ context: NodeContext) -> [NodeStatistics.Item] {
        let typical = roundTrips.typicalMs(atMs: context.nowMs).map { Statistic.peerRoundTrip.item($0) }
        return [Statistic.distant.item(distantUntilMs == nil ? 0 : 1)] + [typical].compactMap(\.self)
    }

    mutating func record(_ report: DistanceReport, of node: NodeID, nowMs: UInt64) {
        reports.record(report, of: node, nowMs: nowMs)
    }

    mutating func record(roundTripMs: UInt64, to node: NodeID, _ context: inout NodeContext) {
        roundTrips.record(roundTripMs, of: node, receivedMs: context.nowMs)
        let wasDistant = distantUntilMs != nil
        guard wasDistant || roundTrips.bestMs(of: node, atMs: context.nowMs) ?? 0 >= context.limits.distance.marginMs,
            context.time.standing.isKnown
        else { return }
        let quorumMs = measureQuorum(context)
        review(quorumMs: quorumMs, &context)
        let report = DistanceReport(quorumMs: UInt32(clamping: quorumMs ?? .max), isDistant: distantUntilMs != nil)
        for peer in report.isDistant == wasDistant ? [node] : context.peers.others
        where context.peers.isConnected(peer) {
            context.send(.distanceReport(report), to: peer)
        }
    }

    /// Returns whether the set of distant nodes has changed.
    mutating func tick(_ context: inout NodeContext) -> Bool {
        guard distantUntilMs != nil || !reports.isEmpty || !context.peers.distant.isEmpty else { return false }
        reports.remove { _, atMs in atMs + context.limits.distance.reportLifeMs <= context.nowMs }
        let own = distantUntilMs == nil ? nil : context.identity.id
        let distant = reports.nodes(including: own) { report, _ in report.isDistant }
        guard distant != context.peers.distant else { return false }
        context.peers.set(distant: distant)
        return true
    }

    /// The round trip within which this node reaches a quorum for every key; nil while it reaches none, or has too few measurements.
    private func measureQuorum(_ context: NodeContext) -> UInt64? {
        guard let members = context.ring.map(ReplicaSet.init(allOf:)) else { return nil }
        let trips = context.peers.connected.compactMap { node in
            roundTrips.bestMs(of: node, atMs: context.nowMs).map { (node: node, ms: $0) }
        }
        var reached = members.bits { $0 == context.identity.id }
        return trips.sorted { $0.ms < $1.ms }.first { trip in
            reached |= members.bits { $0 == trip.node }
            return members.isQuorum(reached)
        }?.ms
    }

    /// Half of the difference that makes a node distant keeps it so. It returns only after a long time without that difference,
    /// because each change moves partitions.
    private mutating func review(quorumMs: UInt64?, _ context: inout NodeContext) {
        let name = context.identity.name
        if let quorumMs, areNearer(than: distantUntilMs == nil ? quorumMs : 2 * quorumMs, context) {
            let keptMs = Mutation.distantNodeReturnsAtOnce.isOn ? 0 : context.limits.distance.returnMs
            guard exchange(&distantUntilMs, with: context.nowMs + keptMs) == nil else { return }
            context.note(
                .info,
                "\(name) trails: it needs \(quorumMs) ms to reach a quorum, many times as long as the other nodes. They coordinate its keys and lead its partitions"
            )
        } else if let untilMs = distantUntilMs, context.nowMs >= untilMs {
            distantUntilMs = nil
            context.note(.info, "\(name) is no longer far from the other nodes")
        }
    }

    /// Whether peers that are much nearer to each other form a quorum for every key.
    private func areNearer(than ownMs: UInt64, _ context: NodeContext) -> Bool {
        let limits = context.limits.distance
        guard ownMs >= limits.marginMs, !Mutation.distanceUnnoticed.isOn else { return false }
        return Mutation.distantWithoutComparing.isOn
            || reports.formQuorum(context) { report, _ in report.quorumMs <= ownMs / limits.ratio }
    }
}
