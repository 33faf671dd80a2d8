import Testing

@testable import Wire

/// Nodes whose hosts' clocks are set forward and back, and that report each other the time.
@Suite struct ClusterClockTests {
    /// Hosts that have run for different times, with messages between all of them every 100 ms.
    private struct World {
        struct Host {
            var clock: ClusterClock
            /// How far its wall clock is from the true time, in milliseconds.
            var errorMs: Int64 = 0
            let startedMs: Int64
            var isUnused = true
            var isUp = true
            var latestMs: UInt64 = 0
        }

        static let driftMaxMs: UInt64 = 500
        static let epochMs: Int64 = 1_700_000_000_000
        var hosts: [Host]
        var nowMs: Int64 = 0
        private var random: SplitMix64

        init(_ count: Int, seed: UInt64 = 0) {
            random = SplitMix64(seed: seed)
            hosts = (0..<count).map {
                Host(clock: ClusterClock(driftMaxMs: Self.driftMaxMs), startedMs: Int64($0) * 1_000_000)
            }
        }

        func wallMs(_ index: Int) -> UInt64 { UInt64(Self.epochMs + nowMs + hosts[index].errorMs) }
        func monotonicMs(_ index: Int) -> UInt64 { UInt64(nowMs + hosts[index].startedMs) }

        /// How far a node's time is from the true one.
        mutating func errorMs(_ index: Int) -> Int64 { Int64(time(index)) - Self.epochMs - nowMs }

        mutating func time(_ index: Int) -> UInt64 {
            let (wallMs, monotonicMs, isUnused) = (wallMs(index), monotonicMs(index), hosts[index].isUnused)
            let time = hosts[index].clock.now(wallMs: wallMs, monotonicMs: monotonicMs, isUnused: isUnused)
            if !isUnused {
                #expect(time >= hosts[index].latestMs)
                hosts[index].latestMs = time
            }
            return time
        }

        /// Lets time pass. Once a node has heard another one, its time is used.
        mutating func run(forMs ms: Int64) {
            let end = nowMs + ms
            while nowMs < end {
                nowMs += 100
                for from in hosts.indices where hosts[from].isUp {
                    let (host, time) = (wallMs(from), time(from))
                    for to in hosts.indices where to != from && hosts[to].isUp {
                        let delayMs = UInt64.random(in: 0...20, using: &random)
                        let at = monotonicMs(to) + delayMs
                        let node = NodeID(UInt64(from + 1))
                        hosts[to].clock.heardHost(host, of: node, monotonicMs: at)
                        hosts[to].clock.heardTime(time, of: node, monotonicMs: at)
                        _ = self.time(to)
                        hosts[to].isUnused = false
                    }
                }
            }
        }

        /// A node's process starts again.
        mutating func restart(_ index: Int) {
            hosts[index].clock = ClusterClock(driftMaxMs: Self.driftMaxMs, floorMs: hosts[index].latestMs)
            hosts[index].isUnused = true
            hosts[index].isUp = true
        }

        /// How far the nodes' times are apart.
        mutating func spreadMs() -> Int64 {
            let errors = hosts.indices.filter { hosts[$0].isUp }.map { errorMs($0) }
            return (errors.max() ?? 0) - (errors.min() ?? 0)
        }
    }

    private static let tenMinutesMs: Int64 = 600_000

    @Test(arguments: [2, 3, 5], [tenMinutesMs, -tenMinutesMs])
    func aClockThatIsSetWrongIsNotGoneBy(count: Int, errorMs: Int64) {
        var world = World(count)
        world.run(forMs: 2_000)
        for error in [errorMs, 0] {
            world.hosts[0].errorMs = error
            #expect(abs(world.errorMs(0)) <= 50)
            for _ in 0..<100 {
                world.run(forMs: 100)
                #expect(world.spreadMs() <= 50 && abs(world.errorMs(0)) <= 50)
            }
            #expect(
                world.hosts[0].clock.standing == .host || error != 0 && world.hosts[0].clock.standing != .host)
        }
    }

    @Test(arguments: [tenMinutesMs, -tenMinutesMs])
    func aNodeThatStartsWithAWrongClockGoesByTheOthers(errorMs: Int64) {
        var world = World(3)
        world.hosts[0].isUp = false
        world.run(forMs: 2_000)
        world.hosts[0].errorMs = errorMs
        world.restart(0)
        world.run(forMs: 100)
        #expect(world.spreadMs() <= 50)
        world.hosts[0].errorMs = 0
        world.run(forMs: 10_000)
        #expect(world.spreadMs() <= 50 && abs(world.errorMs(0)) <= 50)
    }

    @Test func clocksThatAreSetRightOneAfterTheOtherAreFollowed() {
        var world = World(3)
        for index in 0..<3 { world.hosts[index].errorMs = -Self.tenMinutesMs }
        world.run(forMs: 2_000)
        for index in 0..<3 {
            world.hosts[index].errorMs = 0
            world.run(forMs: 3_000)
            #expect(world.spreadMs() <= 50)
        }
        #expect(abs(world.errorMs(0)) <= 50)
    }

    /// Two hours are what a hardware clock in local time is ahead by.
    @Test(arguments: [1, 2, 3], 0..<UInt64(10))
    func whenAllClocksAreSetBackTimeGoesOnMoreSlowly(count: Int, seed: UInt64) {
        let twoHoursMs: Int64 = 7_200_000
        var world = World(count, seed: seed)
        for index in 0..<count { world.hosts[index].errorMs = twoHoursMs }
        world.run(forMs: 2_000)
        for index in 0..<count { world.hosts[index].isUnused = false }
        for index in 0..<count {
            world.hosts[index].errorMs = 0
            world.run(forMs: 2_000)
            #expect(world.spreadMs() <= 500)
        }
        // Restarts change nothing about it, one by one and all together.
        for index in 0..<count {
            world.hosts[index].isUp = false
            world.run(forMs: 5_000)
            world.restart(index)
            world.run(forMs: 1_000)
            world.hosts[index].isUnused = false
            #expect(world.spreadMs() <= 500)
        }
        for index in 0..<count { world.restart(index) }
        world.run(forMs: 2_000)
        for index in 0..<count { world.hosts[index].isUnused = false }
        #expect(world.spreadMs() <= 500)
        #expect(world.errorMs(0) > twoHoursMs - 60_000)
        let before = world.errorMs(0)
        world.run(forMs: 80_000)
        #expect((4_000...5_500).contains(before - world.errorMs(0)))
        #expect(world.spreadMs() <= 500)
    }

    /// Whoever was alone with a wrong clock is waited for no longer than it was ahead.
    @Test func aNodeThatIsAheadAloneStandsStill() {
        var world = World(3)
        for index in 1..<3 { world.hosts[index].isUp = false }
        world.hosts[0].errorMs = 60_000
        world.hosts[0].isUnused = false
        world.run(forMs: 1_000)
        world.hosts[0].errorMs = 0
        for index in 1..<3 { world.hosts[index].isUp = true }
        world.run(forMs: 68_000)
        #expect(world.spreadMs() <= 50 && abs(world.errorMs(0)) <= 50)
    }
}
