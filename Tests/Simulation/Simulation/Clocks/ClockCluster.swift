import NodeCore
import Wire

/// Hosts with clocks of their own, whose nodes exchange readings over a network with delays. It checks what must always hold.
final class ClockCluster {
    struct Host {
        /// Nil while the node is down.
        var clock: ClusterClock?
        /// How far the wall clock is from the true time.
        var errorMs: Int64 = 0
        /// What the monotonic clock gains in a step, as when a time daemon slews it.
        var gainMs: UInt64 = 0
        var monotonicMs: UInt64
        var suspendedMs: UInt64 = 0
        var nextPollMs: UInt64 = 0
        /// The latest time that the node has acted on.
        var floorMs: UInt64 = 0
        /// A floor that an earlier release has left.
        var oldFloorMs: UInt64?
        var leads = LeadHistory()
        var steps = TimeSteps()
        /// A paused virtual machine notices nothing, and its monotonic clock stands still.
        var isPaused = false
    }

    static let stepMs: UInt64 = 100

    var hosts: [Host]
    /// The true time of day.
    var trueMs: UInt64 = VirtualCluster.wallOffsetMs
    var leases: ClockLeases
    /// False where the cluster's time has to catch up, so that only the leases show whether something ends early.
    var isTimeSteady = true
    private(set) var limits = CoreLimits()
    private(set) var failures: [Failure] = []
    /// The least by which the cluster's time has been ahead of the true one. What was written then ends early by any rise.
    private var leastAheadMs: Int64?
    /// A record's append time, and the true time then. Retention must not find it older than it is.
    private var record: (appendedMs: UInt64, trueMs: UInt64)?
    private var network: Dice

    init(count: Int, seed: UInt64) {
        hosts = (1...count).map { Host(monotonicMs: UInt64($0) * 1_000_000) }
        network = Dice(seed: seed, 1)
        leases = ClockLeases(seed: seed)
        limits.clockLeapWaitMs = 30_000
        // A few nodes then take turns at polling, as many do by default.
        var dice = Dice(seed: seed, 2)
        if dice.chance(0.5) { limits.clockPollsMax = dice.pick(1...2) }
    }

    /// Starts nodes, or kills and starts them.
    func start(_ indexes: some Sequence<Int>) {
        leases.recordStart()
        for index in indexes {
            let host = hosts[index]
            var clock = ClusterClock(
                of: id(index), limits: limits, floorMs: host.oldFloorMs ?? host.floorMs,
                isFloorAgreed: host.oldFloorMs == nil, leads: host.leads, steps: host.steps,
                at: clocks(of: index))
            clock.set(members: hosts.indices.map(id), nowMs: host.monotonicMs)
            (hosts[index].clock, hosts[index].nextPollMs) = (clock, 0)
        }
    }

    func stop(_ indexes: some Sequence<Int>) { for index in indexes { hosts[index].clock = nil } }

    func setClocks(of indexes: some Sequence<Int>, aheadByMs errorMs: Int64) {
        for index in indexes { hosts[index].errorMs = errorMs }
    }

    /// Plays `stormo clock confirm`, which reaches these nodes.
    func confirm(at indexes: some Sequence<Int>) {
        for index in indexes {
            let clocks = clocks(of: index)
            hosts[index].clock?.review(at: clocks, isConfirmed: true)
        }
    }

    /// Gives up what has been written so far: hosts that all boot ahead look like an outage.
    func forgetDurations() { leastAheadMs = nil }

    func appendRecord() { record = time(of: hosts.count - 1).map { ($0.wallMs, trueMs) } }

    /// Requires that retention counts the record's whole age on every node.
    func requireAgedRecord() {
        let isAged = hosts.indices.allSatisfy { isRecordOlder(byMs: -1_000, on: $0) == true }
        require(isAged, "retention", "a record does not age")
    }

    /// Whether a retention of the record's true age plus a margin would delete it.
    private func isRecordOlder(byMs marginMs: Int64, on index: Int) -> Bool? {
        guard let record, let ages = hosts[index].clock?.history, let time = time(of: index) else { return nil }
        return record.appendedMs < ages.cutoffMs(ageMs: (trueMs - record.trueMs).less(-marginMs), atMs: time.wallMs)
    }

    func requireOverdueLeasesEnded() {
        require(!leases.hasOverdue(beforeMs: trueMs - 20_000), "overdue", "a lease outlasts an outage")
    }

    func requireServing(_ check: String) {
        require(hosts.allSatisfy { $0.clock?.standing == .agreed }, check, "a node does not serve")
    }

    /// Lets time pass. Meanwhile, on every node that knows them, the cluster's time must stay within `aheadMs` of the true one, dated
    /// timers must be at most `earlyMs` early, and no duration may end early.
    func run(forMs: UInt64, _ check: String = "", aheadMs: ClosedRange<Int64> = .min ... .max, earlyMs: Int64 = .max) {
        for _ in 0..<forMs / Self.stepMs {
            trueMs += Self.stepMs
            for index in hosts.indices where !hosts[index].isPaused {
                hosts[index].monotonicMs += Self.stepMs + hosts[index].gainMs
            }
            for index in hosts.indices {
                guard let time = step(index), time.standing.isKnown else { continue }
                let errorMs = Int64(time.wallMs) - Int64(trueMs)
                require(aheadMs.contains(errorMs), check, "n\(index + 1) is \(errorMs) ms ahead, outside \(aheadMs)")
                require(
                    errorMs - time.settledLeadMs <= earlyMs, check,
                    "dates come \(errorMs - time.settledLeadMs) ms early on n\(index + 1)")
                guard time.standing == .agreed else { continue }
                hosts[index].steps = hosts[index].clock?.steps ?? TimeSteps()
                if hasMajority(atMs: time.wallMs),
                    let failure = leases.serve(atMs: time.wallMs, steps: hosts[index].steps, trueMs: trueMs)
                {
                    require(false, failure.check, "n\(index + 1): \(failure.detail)")
                }
                // A step begins up to 1.5 s after the floor of an earlier run.
                require(
                    isRecordOlder(byMs: 2_000, on: index) != true, "retention", "n\(index + 1) ages a record too fast")
                hosts[index].leads = hosts[index].clock?.leads ?? LeadHistory()
                require(
                    errorMs - (leastAheadMs ?? errorMs) <= 1_000 || !isTimeSteady, "duration",
                    "n\(index + 1) has skipped ahead to \(errorMs) ms")
                leastAheadMs = min(leastAheadMs ?? errorMs, errorMs)
                require(time.wallMs >= hosts[index].floorMs, "order", "the time of n\(index + 1) has gone back")
                (hosts[index].floorMs, hosts[index].oldFloorMs) = (time.wallMs, nil)
            }
        }
    }

    /// Requires that all running nodes have one time, and that their time of day is so far ahead of the true one. With
    /// `isSettled`, that is the time of day of dated timers.
    func requireTimeOfDay(aheadByMs: Int64, _ check: String, isSettled: Bool = true) {
        let times = hosts.indices.compactMap(time)
        let driftMs = limits.clockDriftMaxMs
        require(times.allSatisfy(\.standing.isKnown), "service", "a node does not know the time")
        require(
            times.allSatisfy { one in times.allSatisfy { one.wallMs <= $0.wallMs + driftMs / 2 } }, "agreement",
            "the nodes are at \(times.map(\.wallMs))")
        let leadsMs = isSettled ? times.map(\.settledLeadMs) : hosts.compactMap { $0.clock?.leads.leadMs }
        let errorsMs = zip(times, leadsMs).map { Int64($0.wallMs) - $1 - Int64(trueMs) - aheadByMs }
        require(errorsMs.allSatisfy { $0.magnitude <= driftMs }, check, "the times of day are off by \(errorsMs) ms")
    }

    private func require(_ condition: Bool, _ check: String, _ detail: @autoclosure () -> String) {
        if !condition, failures.isEmpty { failures.append(Failure(check: check, detail: detail())) }
    }

    /// Whether enough nodes would take the frames of a coordinator with this time.
    private func hasMajority(atMs timeMs: UInt64) -> Bool {
        let near = hosts.indices.filter { !hosts[$0].isPaused }.compactMap(time).count {
            $0.standing == .agreed && $0.wallMs.distance(to: timeMs).magnitude <= limits.clockDriftMaxMs
        }
        return 2 * near > hosts.count
    }

    private func step(_ index: Int) -> NodeTime? {
        guard var clock = hosts[index].clock, !hosts[index].isPaused else { return nil }
        let nowMs = hosts[index].monotonicMs
        if nowMs >= hosts[index].nextPollMs {
            hosts[index].nextPollMs = nowMs + clock.pollIntervalMs(among: hosts.count - 1)
            for other in clock.choosePeersToPoll(among: hosts.indices.filter { $0 != index }.map(id)).map(\.index) {
                guard let peer = hosts[other].clock, !hosts[other].isPaused else { continue }
                clock.record(peer.steps)
                clock.record(
                    peer.reading(at: clocks(of: other)), of: id(other), sentMs: nowMs - delayMs(),
                    receivedMs: nowMs + delayMs())
            }
        }
        if clock.needsReview(at: clocks(of: index)) { hosts[index].nextPollMs = 0 }
        clock.review(at: clocks(of: index))
        hosts[index].clock = clock
        return time(of: index)
    }

    private func time(of index: Int) -> NodeTime? {
        let nowMs = hosts[index].monotonicMs
        return hosts[index].clock?.time(atMs: nowMs)
    }

    private func delayMs() -> UInt64 { network.pick(0...(network.chance(0.05) ? 90 : 10) as ClosedRange<UInt64>) }

    private func id(_ index: Int) -> NodeID { NodeID(UInt64(index + 1)) }

    private func clocks(of index: Int) -> HostClocks {
        let host = hosts[index]
        return HostClocks(
            wallMs: UInt64(Int64(trueMs) + host.errorMs), monotonicMs: host.monotonicMs, suspendedMs: host.suspendedMs)
    }
}
