import NodeCore

/// The clocks of one, most or all hosts leap, under running nodes and at a start. The seed chooses the story and its numbers.
final class ClockRun {
    private static let right: ClosedRange<Int64> = -250...250
    /// The drift that nodes allow.
    private static let earlyMsMax: Int64 = 500
    private static let yearMs: UInt64 = 365 * 86_400_000

    private let seed: UInt64
    private let cluster: ClockCluster
    private var dice: Dice
    private let all: Range<Int>
    private let minority: Range<Int>
    /// A majority, or all.
    private let most: Range<Int>

    init(seed: UInt64) {
        var dice = Dice(seed: seed, 0)
        let count = [1, 2, 3, 3, 3, 4, 5][dice.pick(0...6)]
        (all, minority, most) = (0..<count, 0..<(count - 1) / 2, 0..<dice.pick(count / 2 + 1...count))
        (self.seed, self.dice, cluster) = (seed, dice, ClockCluster(count: count, seed: seed))
    }

    func run() -> RunResult {
        let stories = [
            setMinorityWrong, startMinorityAhead, leapBriefly, leapForGood, setClocksBack, sleepForAYear, stepSlightly,
            doubtOutage, returnWithLaterFloor, correctPausedHosts, pauseOneHost,
        ]
        cluster.start(all)
        cluster.run(forMs: 3_000, "start", aheadMs: Self.right)
        stories[Int(seed % UInt64(stories.count))]()
        return RunResult(failures: cluster.failures, digest: cluster.hosts[0].floorMs)
    }

    private var waitMs: UInt64 { cluster.limits.clockLeapWaitMs }

    /// From five seconds to two months.
    private func leapMs() -> Int64 { 5_000 << Int64(dice.pick(0...20 as ClosedRange<Int>)) }

    private func setMinorityWrong() {
        for _ in 0..<6 {
            for index in minority {
                cluster.hosts[index].errorMs = (dice.chance(0.3) ? 1_000 : leapMs()) * (dice.chance(0.5) ? 1 : -1)
                cluster.hosts[index].gainMs = dice.chance(0.5) ? 4 : 0
            }
            if dice.chance(0.6) { cluster.start(all.filter { _ in dice.chance(0.6) }) }
            cluster.run(forMs: dice.chance(0.2) ? waitMs + 5_000 : 5_000, "minority", aheadMs: Self.right)
            cluster.requireTimeOfDay(aheadByMs: 0, "minority")
        }
    }

    private func startMinorityAhead() {
        let aheadMs = 20 * leapMs()
        cluster.stop(all)
        cluster.setClocks(of: minority, aheadByMs: aheadMs)
        for index in minority where dice.chance(0.5) {
            cluster.hosts[index].oldFloorMs = cluster.trueMs + UInt64(aheadMs)
        }
        cluster.start(minority)
        cluster.run(forMs: 8_000, "lone start", aheadMs: Self.right)
        if dice.chance(0.5) { cluster.setClocks(of: minority, aheadByMs: 0) }
        for index in minority.upperBound..<all.upperBound {
            cluster.start([index])
            cluster.run(forMs: dice.pick(100...4_000), "lone start", aheadMs: Self.right)
        }
        cluster.run(forMs: 3_000, "lone start", aheadMs: Self.right)
        cluster.stop(all.suffix(minority.count))
        cluster.run(forMs: waitMs + 5_000, "lone start", aheadMs: Self.right)
        cluster.requireTimeOfDay(aheadByMs: 0, "lone start")
    }

    /// All nodes but one may restart meanwhile.
    private func leapBriefly() {
        for _ in 0..<3 {
            let aheadMs = dice.chance(0.7) ? leapMs() : -leapMs()
            cluster.setClocks(of: most, aheadByMs: aheadMs)
            if dice.chance(0.5) { cluster.start(all.dropLast()) }
            let lastsMs: UInt64 = dice.pick(500...waitMs - 6_000)
            cluster.run(forMs: lastsMs, "brief leap", aheadMs: Self.right, earlyMs: Self.earlyMsMax)
            if lastsMs > 8_000 { cluster.requireTimeOfDay(aheadByMs: aheadMs, "time of day", isSettled: false) }
            cluster.setClocks(of: most, aheadByMs: 0)
            cluster.run(forMs: 8_000, "brief leap", aheadMs: Self.right, earlyMs: Self.earlyMsMax)
            cluster.requireTimeOfDay(aheadByMs: 0, "brief leap")
        }
        bootBehind()
    }

    private func leapForGood() {
        let aheadMs = leapMs()
        cluster.setClocks(of: most, aheadByMs: aheadMs)
        cluster.run(forMs: 2_000, "brief leap", aheadMs: Self.right, earlyMs: Self.earlyMsMax)
        if dice.chance(0.5) { confirm() } else { cluster.run(forMs: waitMs) }
        cluster.run(forMs: 3_000)
        cluster.requireTimeOfDay(aheadByMs: aheadMs, "lasting leap")
    }

    /// The command reaches all nodes or only some, before or after they have followed the leap by themselves.
    private func confirm() {
        if dice.chance(0.5) { cluster.run(forMs: dice.pick(0...2_000)) }
        let (first, missChance) = (dice.pick(0...all.count - 1), [0, 0.5, 1][dice.pick(0...2)] as Double)
        cluster.confirm(at: all.filter { $0 == first || !dice.chance(missChance) })
    }

    /// The hosts are off, boot with the time that they had saved or an earlier one, and are set right. Some boots have the right time.
    private func bootBehind() {
        for round in 0..<4 {
            let offMs = leapMs()
            cluster.stop(all)
            cluster.trueMs += UInt64(offMs)
            let behindMs = round == 1 ? 0 : [offMs, offMs + leapMs(), Int64(cluster.trueMs) - 1_000][dice.pick(0...2)]
            cluster.setClocks(of: all, aheadByMs: -behindMs)
            cluster.start(all)
            cluster.run(forMs: dice.pick(3_000...40_000), "boot behind", earlyMs: Self.earlyMsMax)
            cluster.setClocks(of: all, aheadByMs: 0)
            cluster.run(forMs: 5_000, "boot behind", earlyMs: Self.earlyMsMax)
            cluster.requireTimeOfDay(aheadByMs: 0, "boot behind", isSettled: false)
            guard dice.chance(0.7) else { continue }
            cluster.run(forMs: waitMs, "boot behind", earlyMs: Self.earlyMsMax)
            cluster.requireTimeOfDay(aheadByMs: 0, "boot behind")
        }
    }

    /// The hosts boot ahead, under this release or an earlier one, and are set right.
    private func setClocksBack() {
        let aheadMs = 20 * leapMs()
        let runsMs: UInt64 = dice.chance(0.3) ? 65_000 : 3_000
        if runsMs > waitMs { cluster.leases.forget() }
        if dice.chance(0.5) {
            for index in most { cluster.hosts[index].oldFloorMs = cluster.trueMs + UInt64(aheadMs) }
            cluster.leases.forget()
        } else {
            cluster.setClocks(of: most, aheadByMs: aheadMs)
        }
        cluster.forgetDurations()
        cluster.start(all)
        cluster.run(forMs: runsMs)
        cluster.setClocks(of: all, aheadByMs: 0)
        cluster.run(forMs: 5_000)
        for _ in 0..<4 {
            cluster.requireTimeOfDay(aheadByMs: 0, "time of day")
            let stopped = dice.chance(0.5) ? Array(all) : all.filter { _ in dice.chance(0.5) }
            for index in stopped {
                cluster.stop([index])
                cluster.run(forMs: dice.pick(0...3_000))
            }
            for index in stopped {
                cluster.start([index])
                cluster.run(forMs: dice.pick(0...3_000))
            }
            cluster.run(forMs: 5_000)
        }
        cluster.requireTimeOfDay(aheadByMs: 0, "time of day")
    }

    /// The hosts are off, or suspended and aware of it, or paused as virtual machines while the others run on.
    private func sleepForAYear() {
        cluster.trueMs += Self.yearMs
        var isNoticed = true
        switch dice.pick(0...2 as ClosedRange<Int>) {
        case 0: cluster.start(all)
        case 1: for index in all { cluster.hosts[index].suspendedMs += Self.yearMs }
        default:
            let running = all.filter { _ in dice.chance(0.3) }
            for index in running { cluster.hosts[index].monotonicMs += Self.yearMs }
            isNoticed = !running.isEmpty
        }
        cluster.run(forMs: 6_000, "long sleep", aheadMs: .min...Self.right.upperBound)
        cluster.requireTimeOfDay(aheadByMs: 0, "long sleep", isSettled: isNoticed)
        bootBehind()
    }

    /// The hosts boot or wake, once or twice, with clocks that show an outage. It was real, or they take it back.
    private func doubtOutage() {
        let (lengthMs, isReal, isAsleep) = (20 * leapMs(), dice.chance(0.3), dice.chance(0.3))
        if dice.chance(0.5) { cluster.stop(isAsleep ? 0..<0 : minority) }
        cluster.run(forMs: dice.pick(0...20_000))
        cluster.appendRecord()
        if isReal { cluster.trueMs += UInt64(lengthMs) } else { cluster.setClocks(of: all, aheadByMs: lengthMs) }
        if !isReal { cluster.forgetDurations() }
        if isAsleep {
            for index in all { cluster.hosts[index].suspendedMs += UInt64(lengthMs) }
        } else {
            cluster.start(all)
        }
        cluster.run(forMs: dice.pick(3_000...10_000))
        if dice.chance(0.5) { cluster.start(all) }
        cluster.run(forMs: dice.pick(3_000...10_000))
        cluster.setClocks(of: all, aheadByMs: 0)
        if dice.chance(0.5) {
            cluster.run(forMs: 5_000)
            confirm()
            cluster.run(forMs: 5_000)
        } else {
            cluster.run(forMs: waitMs + 5_000)
        }
        cluster.requireAgedRecord()
        cluster.requireOverdueLeasesEnded()
    }

    /// Most hosts are paused while the others run on. They resume with their old clocks, and serve until those are corrected.
    private func correctPausedHosts() {
        guard !minority.isEmpty else { return }
        let (paused, lengthMs) = (minority.upperBound..<all.upperBound, 20 * leapMs())
        // A lease that is longer than the probation ends with it.
        cluster.leases.ttlsMs.removeAll { $0 > waitMs }
        cluster.isTimeSteady = false
        cluster.trueMs += UInt64(lengthMs)
        for index in minority { cluster.hosts[index].monotonicMs += UInt64(lengthMs) }
        // The others act on their time, so they cannot give it up.
        for index in paused { cluster.hosts[index].isPaused = true }
        cluster.run(forMs: ClockCluster.stepMs)
        for index in paused { cluster.hosts[index].isPaused = false }
        cluster.setClocks(of: paused, aheadByMs: -lengthMs - Int64(ClockCluster.stepMs))
        cluster.run(forMs: dice.pick(6_000...15_000))
        cluster.setClocks(of: all, aheadByMs: 0)
        cluster.run(forMs: waitMs + 8_000)
        cluster.requireTimeOfDay(aheadByMs: 0, "long sleep")
        cluster.requireOverdueLeasesEnded()
    }

    /// One host is paused while the others serve, so its time has granted nothing. It may find some of them down.
    private func pauseOneHost() {
        guard !minority.isEmpty else { return }
        cluster.hosts[0].isPaused = true
        cluster.run(forMs: dice.pick(5_000...20_000))
        if dice.chance(0.7) { cluster.stop(all.suffix(minority.count)) }
        cluster.hosts[0].isPaused = false
        cluster.isTimeSteady = false
        cluster.run(forMs: 10_000)
        cluster.requireTimeOfDay(aheadByMs: 0, "long sleep")
    }

    /// A minority outlives the others, which boot with the time that they had saved and serve before it returns.
    private func returnWithLaterFloor() {
        let (others, aloneMs) = (
            minority.upperBound..<all.upperBound, dice.pick(20_000...60_000 as ClosedRange<UInt64>)
        )
        cluster.stop(others)
        cluster.run(forMs: aloneMs)
        cluster.stop(minority)
        cluster.setClocks(of: others, aheadByMs: -Int64(aloneMs))
        cluster.start(others)
        cluster.run(forMs: 3_000)
        cluster.setClocks(of: all, aheadByMs: 0)
        cluster.run(forMs: dice.pick(0...6_000))
        cluster.start(minority)
        cluster.run(forMs: aloneMs)
        cluster.requireServing("late floor")
    }

    private func stepSlightly() {
        let aheadMs: Int64 = dice.chance(0.5) ? 400 : -400
        cluster.setClocks(of: most, aheadByMs: aheadMs)
        cluster.run(forMs: 10_000, "rate", aheadMs: -120...120)
        cluster.run(forMs: 40_000)
        cluster.run(forMs: 1_000, "rate", aheadMs: aheadMs - 30...aheadMs + 30)
    }
}
