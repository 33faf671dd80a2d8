import Wire

/// One node's clocks, as a round trip has measured them.
struct ClockSample {
    let node: NodeID
    let reading: TimeReading
    let receivedMs: UInt64
    let host: ClockBounds
    /// Nil while the node does not know the cluster's time.
    let time: ClockBounds?

    init(_ reading: TimeReading, of node: NodeID, sentMs: UInt64, receivedMs: UInt64) {
        (self.node, self.reading, self.receivedMs) = (node, reading, receivedMs)
        host = ClockBounds(reading.hostMs, sentMs: sentMs, receivedMs: receivedMs)
        time = reading.timeMs.map { ClockBounds($0, sentMs: sentMs, receivedMs: receivedMs) }
    }

    /// Nil for a node that has just started.
    var decision: ClockDecision? {
        reading.decidedMs == 0 ? nil : ClockDecision(timeMs: reading.decidedMs, leads: reading.leads)
    }
}

/// A start of the cluster's time, or a change of its time of day. Any node may take one for a majority, and all adopt the latest.
struct ClockDecision: Comparable {
    /// The cluster's time then.
    let timeMs: UInt64
    let leads: LeadHistory

    static func < (a: Self, b: Self) -> Bool {
        (a.timeMs, a.leads.changedMs, a.leads.leadMs) < (b.timeMs, b.leads.changedMs, b.leads.leadMs)
    }

    /// Returns the latest decision. A node that missed an operator's confirmation may follow the same leap a moment later, and must not
    /// put it on probation again. Every node derives the same decision from the two, and it moves no node's time.
    func merged(with others: [Self], errorMs: Int64, waitMs: UInt64) -> Self {
        let latest = others.reduce(self, max)
        func isConfirmation(_ other: Self) -> Bool {
            other.leads.settlesMs == 0 && other.leads.changedMs + waitMs > latest.timeMs
                && abs(other.leads.leadMs - latest.leads.leadMs) <= errorMs
                && abs(other.leads.previousLeadMs - latest.leads.previousLeadMs) <= errorMs
        }
        guard latest.leads.unsettledMs(atMs: latest.timeMs + 1) > 0, !Mutation.confirmationUndone.isOn,
            isConfirmation(self) || others.contains(where: isConfirmation)
        else { return latest }
        var leads = latest.leads
        leads.settle(atMs: latest.timeMs + 1)
        return ClockDecision(timeMs: latest.timeMs + 1, leads: leads)
    }
}

/// What a majority of the ring's members vouches for. Every result holds whatever the clocks of a minority show.
struct ClockPoll {
    /// The samples of the members that answer, this node's included.
    let samples: [ClockSample]
    let majority: Int

    /// The same as if the silent members did not exist.
    var amongAnswering: ClockPoll { ClockPoll(samples: samples, majority: samples.count / 2 + 1) }

    /// The latest time that a majority of the hosts' clocks has reached.
    var hostsReached: ClockBounds? { reached(samples.map(\.host)) }

    /// The earliest time that a majority of the hosts' clocks has not passed. It differs if their number is even or some are silent.
    var hostsNotPassed: ClockBounds? {
        reached(samples.map { ClockBounds(lower: -$0.host.upper, upper: -$0.host.lower) })
            .map { ClockBounds(lower: -$0.upper, upper: -$0.lower) }
    }

    /// The latest time that a majority of the nodes has reached. A node that has not heard of `decision` may be about to step.
    func nodesReached(under decision: ClockDecision) -> ClockBounds? {
        reached(
            samples.compactMap { sample in
                guard let known = sample.decision, known < decision else { return sample.time }
                return sample.time.map { ClockBounds(lower: $0.lower, upper: .max) }
            })
    }

    /// Whether a majority of the nodes has a time, which is an offset to the monotonic clock.
    func hasMajority(withinMs errorMs: Int64, of offsetMs: Int64) -> Bool {
        samples.compactMap(\.time).count { abs($0.nearest(to: offsetMs) - offsetMs) <= errorMs } >= majority
    }

    /// The latest time beyond `timeMs` that earlier runs have reached. An earlier release let a lone node run ahead, so its floors
    /// count only in a majority. So do all floors once the cluster serves, because a step would end leases early.
    func floorMs(beyond timeMs: UInt64, isServing: Bool) -> UInt64? {
        let ahead = samples.map(\.reading).filter { $0.floorMs > timeMs }
        let areAllValid = ahead.count >= majority || Mutation.loneFloorMovesTime.isOn
        let countsAgreed = !isServing || Mutation.lateFloorStepsTime.isOn
        return ahead.filter { areAllValid || countsAgreed && $0.isFloorAgreed }.map(\.floorMs).max()
    }

    private func reached(_ clocks: [ClockBounds]) -> ClockBounds? {
        let rank = Mutation.minorityMovesTime.isOn ? 0 : majority - 1
        guard clocks.count >= majority else { return nil }
        return ClockBounds(
            lower: clocks.map(\.lower).sorted(by: >)[rank], upper: clocks.map(\.upper).sorted(by: >)[rank])
    }
}
