package import Wire

/// The clocks of a node's host at one moment, in milliseconds.
package struct HostClocks: Sendable {
    /// Since 1970. It may leap either way.
    package let wallMs: UInt64
    /// Since an arbitrary moment. It never goes back.
    package let monotonicMs: UInt64
    /// How long the host has been suspended since it booted. The monotonic clock leaves that time out.
    package let suspendedMs: UInt64

    package init(wallMs: UInt64, monotonicMs: UInt64, suspendedMs: UInt64) {
        self.wallMs = wallMs
        self.monotonicMs = monotonicMs
        self.suspendedMs = suspendedMs
    }

    var offsetMs: Int64 { Int64(wallMs) - Int64(monotonicMs) }
}

/// A node's copy of the cluster's time and of its time of day (docs/internals/time.md).
///
/// The cluster's time advances with the monotonic clock and does not follow a leap of the hosts' clocks, so it measures durations. The
/// time of day is that time less a signed *lead*, which follows most hosts within seconds.
package struct ClusterClock: Sendable {
    /// A slower round trip proves too little.
    static let roundTripMsMax: UInt64 = 1_000
    private static let runningPollMs: UInt64 = 1_000
    private static let sampleAgeMsMax: UInt64 = 4_000
    /// How long a starting node that could set its time waits for the silent members, which may know better.
    private static let gatheringMs: UInt64 = 2_000
    /// How long a starting node sends clients elsewhere before it admits that it finds no majority.
    private static let searchMs: UInt64 = 5_000
    /// How long a leap must show before the time of day follows it. Samples from before another node's decision are replaced by then.
    private static let leapMsSeen: UInt64 = 2_000
    /// How long a confirmed step takes to count. Every node has polled by then, so none revives what another has reported as expired.
    private static let confirmationMs: UInt64 = 2_000
    /// The time follows the hosts' clocks by one millisecond in so many.
    private static let slewDivisor: UInt64 = 100

    private let own: NodeID
    /// A larger difference from the hosts' clocks is a leap.
    private let leapMsMin: Int64
    /// How far nodes may be apart before they close the gap.
    private let spreadMsMax: Int64
    /// How long a new lead or a step is on probation.
    private let leapWaitMs: UInt64
    private let pollsMax: Int
    private let floorMs: UInt64
    private let isFloorAgreed: Bool
    /// How far an earlier run may have gone beyond its floor.
    private let floorSlackMs: UInt64

    private var members: [NodeID] = []
    private var replicaSets: [[NodeID]] = []
    private var samples: [ClockSample] = []
    /// Whether the last review found all clocks in agreement. Such samples lead to no step, so they may be older.
    private var isCalm = false
    private var pollTurn = 0
    /// Since when most hosts' clocks are far from the time of day, by the monotonic clock.
    private var leapSinceMs: UInt64?
    /// The offset up to which the host says that it has slept. The node serves nothing until it has settled that.
    private var sleptToMs: Int64?
    /// When the host last woke or its clock leapt ahead, by the monotonic clock. Readings that were requested until then are void.
    private var wokeMs: UInt64?
    /// Whether the node has yet to hear if the others ran on, while its host stood still as a virtual machine.
    private var mayHavePaused = false
    /// The host's clocks at the last review.
    private var host: HostClocks
    private var searchEndMs = UInt64.max
    private var gatheringEndMs: UInt64?

    /// Nil until the node knows the cluster's time.
    private var decision: ClockDecision?
    /// What is added to the monotonic clock. It may shrink, and the time then waits at `latestMs`.
    private var offsetMs: Int64
    private var latestMs: UInt64 = 0
    private var aheadOfNodesMs: Int64 = 0
    /// Whether most nodes are behind this one. They may step at any moment, and this node must hear of that before it serves.
    private var isAheadOfMost = false
    package private(set) var steps: TimeSteps
    /// Those of the earlier run until the node knows the time.
    package private(set) var leads: LeadHistory
    package private(set) var standing = NodeTime.Standing.awaited

    /// An earlier run has reached `floorMs`. It is agreed if that run had its time from a majority.
    package init(
        of node: NodeID, limits: CoreLimits, floorMs: UInt64, isFloorAgreed: Bool, leads: LeadHistory = LeadHistory(),
        steps: TimeSteps = TimeSteps(), at host: HostClocks
    ) {
        self.steps = Mutation.startForgetsSteps.isOn ? TimeSteps() : steps
        floorSlackMs = limits.ballotCeilingLeadMs + limits.clockDriftMaxMs
        (own, self.host, offsetMs) = (node, host, host.offsetMs)
        self.leads = Mutation.startForgetsLead.isOn ? LeadHistory() : leads
        (self.floorMs, self.isFloorAgreed) = (Mutation.timeForgetsFloor.isOn ? 0 : floorMs, isFloorAgreed)
        leapMsMin = Int64(max(limits.clockDriftMaxMs, 500))
        spreadMsMax = Int64(min(limits.clockDriftMaxMs, 500) / 10)
        leapWaitMs = limits.clockLeapWaitMs
        pollsMax = limits.clockPollsMax
    }

    /// Returns the time for a step of the node. Until it is known, it is the host's and commits to nothing.
    package mutating func time(atMs monotonicMs: UInt64) -> NodeTime {
        let timeMs = timeMs(atMs: monotonicMs)
        if standing.isKnown { latestMs = timeMs }
        let leadMs = Mutation.leapFollowedAtOnce.isOn ? leads.leadMs : leads.settledLeadMs(atMs: timeMs)
        return NodeTime(wallMs: timeMs, monotonicMs: monotonicMs, settledLeadMs: leadMs, standing: standing)
    }

    /// It changes only in a review, and by another node's steps.
    package var history: ClockHistory { ClockHistory(leads: leads, steps: steps) }

    /// Whether the host may have stood still since the last review. Another one must then precede the node's next step.
    package func needsReview(at now: HostClocks) -> Bool {
        hasSlept(suspendedMs: now.suspendedMs) || now.offsetMs > host.offsetMs + leapMsMin
    }

    private func hasSlept(suspendedMs: UInt64) -> Bool { suspendedMs > host.suspendedMs + UInt64(leapMsMin) }

    /// Returns the response to a `timeRequest`. The floor of a waking node is the time that it has reached.
    package func reading(at host: HostClocks) -> TimeReading {
        let isKnown = decision != nil && sleptToMs == nil && !hasSlept(suspendedMs: host.suspendedMs)
        let floorMs = decision != nil && !isKnown ? max(floorMs, latestMs.less(Int64(floorSlackMs))) : floorMs
        return TimeReading(
            hostMs: host.wallMs, timeMs: isKnown ? timeMs(atMs: host.monotonicMs) : nil,
            decidedMs: decision?.timeMs ?? 0, floorMs: floorMs, isFloorAgreed: isFloorAgreed, leads: leads)
    }

    /// How often other nodes are asked for their readings. A starting node asks all of them, at most 80 times a second in all.
    package func pollIntervalMs(among peerCount: Int) -> UInt64 {
        standing.isKnown ? Self.runningPollMs : min(100 * UInt64(max(peerCount + 7, 8) / 8), Self.runningPollMs)
    }

    /// Returns the peers to ask now. A running node asks all of them only while clocks disagree, so its idle traffic does not grow
    /// with the cluster.
    package mutating func choosePeersToPoll(among peers: [NodeID]) -> [NodeID] {
        guard peers.count > pollsMax, isCalm, standing == .agreed, poll.hostsReached != nil else { return peers }
        pollTurn += pollsMax
        return (0..<pollsMax).map { peers[(pollTurn + $0) % peers.count] }
    }

    /// Sets the nodes whose clocks count: those of the ring in force, with the replicas of each range of its keys.
    package mutating func set(members: [NodeID], replicaSets: [[NodeID]] = [], nowMs: UInt64) {
        (self.members, self.replicaSets) = (members, replicaSets)
        searchEndMs = min(searchEndMs, nowMs + Self.searchMs)
    }

    /// Keeps another node's reading for the next reviews.
    package mutating func record(_ reading: TimeReading, of node: NodeID, sentMs: UInt64, receivedMs: UInt64) {
        guard receivedMs - sentMs <= Self.roundTripMsMax, wokeMs.map({ sentMs > $0 }) ?? true else { return }
        samples.removeAll { $0.node == node }
        samples.append(ClockSample(reading, of: node, sentMs: sentMs, receivedMs: receivedMs))
    }

    /// Takes another node's steps, which precede its reading.
    package mutating func record(_ others: TimeSteps) {
        if !Mutation.stepsStayLocal.isOn { steps = max(steps, others) }
    }

    /// Corrects the time by the latest readings. With `isConfirmed`, an operator vouches for the clocks of the hosts that answer.
    package mutating func review(at host: HostClocks, isConfirmed: Bool = false) {
        if hasSlept(suspendedMs: host.suspendedMs) {
            beginWaking(at: host)
        } else if needsReview(at: host), standing.isKnown, !isConfirmed, !Mutation.pausedNodeServes.isOn {
            (samples, wokeMs, gatheringEndMs, mayHavePaused) = ([], host.monotonicMs, nil, true)
        }
        let previous = exchange(&self.host, with: host)
        isCalm = standing == .agreed && hostErrorMs == nil && !isConfirmed && samples.allSatisfy(agrees)
        let roundMs = isCalm ? UInt64(max(members.count - 2, 0) / pollsMax) * Self.runningPollMs : 0
        samples.removeAll { $0.receivedMs + Self.sampleAgeMsMax + roundMs < host.monotonicMs }
        if decision == nil {
            start(isConfirmed: isConfirmed)
        } else if let sleptToMs {
            wake(toMs: sleptToMs, isConfirmed: isConfirmed)
        }
        guard let known = decision, sleptToMs == nil || Mutation.wokenNodeServes.isOn else {
            standing = gatheringEndMs == nil && host.monotonicMs >= searchEndMs ? .unavailable : .awaited
            return
        }
        let latest = known.merged(with: samples.compactMap(\.decision), errorMs: leapMsMin, waitMs: leapWaitMs)
        adopt(latest)
        if closeGapToNodes(under: latest, sinceMs: previous.monotonicMs) {
            passFloors()
            followHosts(sinceMs: previous.monotonicMs, isConfirmed: isConfirmed)
        }
        if isConfirmed {
            let delayMs = Mutation.confirmationEndsAtOnce.isOn ? 0 : Self.confirmationMs
            steps.settle(byMs: nowMs + delayMs, atMs: nowMs)
        }
        if mayHavePaused, gather(poll) || isConfirmed { mayHavePaused = false }
        standing = mayHavePaused || isAheadOfMost ? .awaited : floorMs > nowMs ? .behindOwnFloor : .agreed
    }

    private func agrees(_ sample: ClockSample) -> Bool {
        guard let time = sample.time, sample.decision == decision else { return !members.contains(sample.node) }
        return abs(time.nearest(to: offsetMs) - offsetMs) <= spreadMsMax
            && abs(sample.host.nearest(to: dayMs) - dayMs) <= leapMsMin
    }

    private func timeMs(atMs monotonicMs: UInt64) -> UInt64 {
        max(latestMs, UInt64(clamping: Int64(monotonicMs) + offsetMs))
    }

    private var nowMs: UInt64 { timeMs(atMs: host.monotonicMs) }

    /// The time of day, as an offset to the monotonic clock.
    private var dayMs: Int64 { offsetMs - leads.leadMs }

    private var poll: ClockPoll {
        let mine = ClockSample(reading(at: host), of: own, sentMs: host.monotonicMs, receivedMs: host.monotonicMs)
        let answering = (samples + [mine]).filter { members.contains($0.node) }
        let majority = members.count / 2 + 1
        // Nodes that serve every key together need not be a majority, as when a zone with half of them is down. They vouch for a
        // time only all together.
        let isEnough = answering.count < majority && servesEveryKey(answering.map(\.node))
        return ClockPoll(samples: answering, majority: isEnough ? answering.count : majority)
    }

    private func servesEveryKey(_ nodes: [NodeID]) -> Bool {
        !replicaSets.isEmpty && replicaSets.allSatisfy { 2 * $0.count(where: nodes.contains) > $0.count }
    }

    // MARK: Starting

    /// Takes the time of a running node. If there is none, the cluster was off, and only the hosts' clocks can tell for how long.
    private mutating func start(isConfirmed: Bool) {
        offsetMs = host.offsetMs
        var poll = poll
        if isConfirmed || Mutation.loneNodeSetsTime.isOn && host.monotonicMs >= searchEndMs {
            poll = poll.amongAnswering
        }
        let newest = Mutation.startIgnoresRunningNodes.isOn ? nil : samples.compactMap(\.decision).max()
        let running = samples.filter { $0.decision == newest }.compactMap(\.time).min { $0.upper < $1.upper }
        guard newest != nil || poll.hostsReached != nil else {
            gatheringEndMs = nil
            return
        }
        let isComplete = gather(poll) || isConfirmed
        if let newest, let running {
            let guessMs = host.offsetMs + newest.leads.leadMs
            guard isComplete || abs(running.nearest(to: guessMs) - guessMs) <= leapMsMin else { return }
            offsetMs = running.nearest(to: guessMs)
            adopt(newest)
        } else if isComplete, let reached = poll.hostsReached {
            // Of clocks that disagree the earlier one wins, because a late time deletes nothing.
            resume(dayMs: reached.nearest(to: host.offsetMs), after: poll)
        }
        guard decision != nil else { return }
        if floorMs <= nowMs + UInt64(leapMsMin) { latestMs = floorMs }
        if isFloorAgreed { steps.shorten(toBeginAtMs: floorMs + floorSlackMs, atMs: nowMs) }
    }

    /// Returns whether the wait for the silent members is over.
    private mutating func gather(_ poll: ClockPoll) -> Bool {
        let endMs = gatheringEndMs ?? host.monotonicMs + Self.gatheringMs
        gatheringEndMs = endMs
        return host.monotonicMs >= endMs || poll.samples.count == max(members.count, 1)
    }

    /// Records that the time has stepped to the present one.
    private mutating func doubt(sinceMs: UInt64) {
        let waitMs = Mutation.stepNeverCounts.isOn ? 1_000 * leapWaitMs : leapWaitMs
        steps.add(fromMs: sinceMs, toMs: nowMs, waitMs: waitMs, errorMs: UInt64(leapMsMin))
    }

    /// The latest time that a node may have acted on; 0 in a new cluster. A step begins there, so it revives nothing.
    private func reachedMs(in poll: ClockPoll) -> UInt64 {
        let reached = poll.samples.map { sample in
            if let time = sample.time { return UInt64(clamping: Int64(host.monotonicMs) + time.lower) }
            return sample.reading.floorMs == 0 ? 0 : sample.reading.floorMs + floorSlackMs
        }
        return (Mutation.stepBeginsAtEarliestNode.isOn ? reached.min() : reached.max()) ?? 0
    }

    /// Counts the time for which the cluster was off. Under a positive lead the hosts may boot ahead each time, so that time counts only
    /// beyond the lead.
    private mutating func resume(dayMs: Int64, after poll: ClockPoll) {
        leads = samples.map(\.reading.leads).reduce(leads) { $1.changedMs > $0.changedMs ? $1 : $0 }
        let earlierMs = leads.settlesMs > floorMs ? leads.previousLeadMs : 0
        offsetMs = dayMs + min(0, leads.leadMs, earlierMs)
        let floorMs = poll.floorMs(beyond: nowMs + UInt64(leapMsMin), isServing: false)
        decide(dayMs: dayMs, atLeastMs: floorMs ?? 0, trustsOutage: true)
        if !Mutation.outageCountsAtOnce.isOn { doubt(sinceMs: reachedMs(in: poll)) }
    }

    // MARK: Waking

    private mutating func beginWaking(at now: HostClocks) {
        (samples, wokeMs, gatheringEndMs, leapSinceMs) = ([], now.monotonicMs, nil, nil)
        guard decision != nil else { return }
        sleptToMs = (sleptToMs ?? offsetMs) + Int64(now.suspendedMs - host.suspendedMs)
        searchEndMs = now.monotonicMs + Self.searchMs
    }

    /// Counts a suspension as far as most hosts' clocks bear it out. The rest never counts.
    private mutating func wake(toMs: Int64, isConfirmed: Bool) {
        let poll = isConfirmed ? poll.amongAnswering : poll
        guard let reached = poll.hostsReached else {
            gatheringEndMs = nil
            return
        }
        let passedMs = min(toMs, reached.nearest(to: toMs - leads.leadMs) + leads.leadMs)
        guard gather(poll) || isConfirmed || passedMs + leapMsMin >= toMs else { return }
        (offsetMs, sleptToMs) = (max(offsetMs, passedMs), nil)
        if !Mutation.sleepCountsAtOnce.isOn { doubt(sinceMs: reachedMs(in: poll)) }
    }

    // MARK: Running

    /// Steps forward to the other nodes, or waits for them. Returns whether a majority has this node's time.
    private mutating func closeGapToNodes(under decision: ClockDecision, sinceMs: UInt64) -> Bool {
        let poll = poll
        (aheadOfNodesMs, isAheadOfMost) = (0, false)
        guard let nodes = poll.nodesReached(under: decision), let hosts = poll.hostsReached else { return false }
        if Mutation.nodesDriftApart.isOn { return true }
        // One node's monotonic clock suffices as far as most hosts' clocks bear it out: the other nodes were suspended.
        let borneOutMs = hosts.lower + leads.leadMs
        let targetMs = max(nodes.lower, min(borneOutMs, poll.samples.compactMap(\.time?.lower).max() ?? .min))
        isAheadOfMost = offsetMs - leapMsMin > nodes.upper && !Mutation.nodeAheadServes.isOn
        if targetMs > offsetMs + spreadMsMax {
            // A node that lags alone has granted nothing at its time.
            let (fromMs, hasServed) = (nowMs, poll.hasMajority(withinMs: leapMsMin, of: offsetMs))
            offsetMs = targetMs
            if hasServed && !Mutation.catchUpCountsAtOnce.isOn || Mutation.loneCatchUpIsDoubted.isOn {
                doubt(sinceMs: fromMs)
            }
        } else if case let limitMs = max(nodes.upper, borneOutMs), offsetMs - spreadMsMax > limitMs {
            offsetMs = max(limitMs, offsetMs - Int64(host.monotonicMs - sinceMs))
            aheadOfNodesMs = offsetMs - limitMs
        }
        return aheadOfNodesMs == 0
    }

    /// A member that was absent at the cluster's start may have reached a later time before. It waits for that time, unless most do.
    private mutating func passFloors() {
        guard let floorMs = poll.floorMs(beyond: nowMs + UInt64(leapMsMin), isServing: true) else { return }
        decide(dayMs: dayMs, atLeastMs: floorMs)
    }

    private mutating func followHosts(sinceMs: UInt64, isConfirmed: Bool) {
        let poll = poll
        guard let reached = poll.hostsReached, let notPassed = poll.hostsNotPassed else { return }
        let gapMs = ClockBounds(lower: reached.lower, upper: notPassed.upper).nearest(to: dayMs) - dayMs
        if abs(gapMs) <= leapMsMin {
            let slewMs = Int64(host.monotonicMs / Self.slewDivisor - sinceMs / Self.slewDivisor)
            offsetMs += Mutation.slewIsUnbounded.isOn ? gapMs : min(max(gapMs, -slewMs), slewMs)
            leapSinceMs = nil
        } else if isConfirmed || host.monotonicMs >= (leapSinceMs ?? host.monotonicMs) + Self.leapMsSeen {
            let targetMs = (gapMs > 0 ? reached : notPassed).nearest(to: host.offsetMs)
            if Mutation.leapStepsTime.isOn { offsetMs = max(offsetMs, targetMs + leads.leadMs) }
            if !Mutation.leapNeverFollowed.isOn { decide(dayMs: targetMs, atLeastMs: 0) }
        } else {
            leapSinceMs = leapSinceMs ?? host.monotonicMs
        }
        if isConfirmed, leads.unsettledMs(atMs: nowMs) > 0 {
            var settled = leads
            settled.settle(atMs: nowMs)
            adopt(ClockDecision(timeMs: nextDecisionMs, leads: settled))
        }
    }

    private var nextDecisionMs: UInt64 { max(nowMs, (decision?.timeMs ?? 0) + 1) }

    /// Sets the time of day. With `trustsOutage`, dated timers follow at once as far as it has only used up a positive lead.
    private mutating func decide(dayMs: Int64, atLeastMs: UInt64, trustsOutage: Bool = false) {
        let timeMs = max(nextDecisionMs, atLeastMs)
        let leadMs = Mutation.timeOfDayStaysAhead.isOn ? 0 : Int64(timeMs) - Int64(host.monotonicMs) - dayMs
        var next = leads
        next.set(leadMs: leadMs, atMs: timeMs, waitMs: leapWaitMs, errorMs: leapMsMin)
        // Every node must have heard of a correction before the probation ends, so its last tenth takes nothing back.
        if next.leadMs > leads.leadMs, !Mutation.stepNeverTakenBack.isOn {
            steps.takeBack(
                UInt64(next.leadMs - leads.leadMs), ofStepsDoubtedAtMs: timeMs + leapWaitMs / 10, atMs: timeMs)
        }
        if trustsOutage, next.leadMs >= 0, next.unsettledMs(atMs: timeMs) > 0 { next.settle(atMs: timeMs) }
        adopt(ClockDecision(timeMs: timeMs, leads: next))
    }

    private mutating func adopt(_ new: ClockDecision) {
        guard new != decision else { return }
        offsetMs = max(offsetMs, Int64(clamping: new.timeMs) - Int64(host.monotonicMs))
        (decision, leads, leapSinceMs) = (new, new.leads, nil)
    }

    // MARK: For operators

    /// How far the host's clock is ahead of the time of day; nil if they agree.
    package var hostErrorMs: Int64? { abs(host.offsetMs - dayMs) > leapMsMin ? host.offsetMs - dayMs : nil }

    /// How far most hosts' clocks have leapt ahead, and how long dated timers still wait.
    package var pendingLeap: (aheadMs: Int64, waitMs: UInt64)? {
        let aheadMs = standing.isKnown ? leads.unsettledMs(atMs: nowMs) : 0
        return aheadMs > 0 ? (aheadMs, leads.settlesMs - nowMs) : nil
    }

    package var statistics: [NodeStatistics.Item] {
        let aloneMs = standing == .behindOwnFloor ? Int64(floorMs) - Int64(nowMs) : aheadOfNodesMs
        return [
            Statistic.clockCorrection.item(abs(host.offsetMs - dayMs)),
            Statistic.clockLeap.item(pendingLeap?.aheadMs ?? 0),
            Statistic.clockLeapWait.item(pendingLeap?.waitMs ?? 0), Statistic.clockLead.item(max(0, leads.leadMs)),
            Statistic.clockLag.item(max(0, -leads.leadMs)),
            Statistic.clockOutageDoubted.item(steps.doubtedMs(atMs: nowMs)),
            Statistic.clockUnknown.item(standing == .unavailable ? 1 : 0),
            Statistic.clockAheadAlone.item(aloneMs > leapMsMin ? aloneMs : 0),
        ]
    }
}
