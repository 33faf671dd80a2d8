import EnergyGuardRules
import Testing
import Wire

@testable import EnergyGuard

@Suite struct PartitionDetectorTests {
    private static let startMs: Int64 = 1_715_630_400_000

    private func reading(_ floor: Int, minute: Int64, kw: Double = 5) -> Reading {
        Reading(
            piano: floor, kwh: 100 + Double(minute) / 10, kw: kw, amp: 10, volt: 230,
            timestampMs: Self.startMs + minute * 60_000)
    }

    /// Three floors with overloads, duplicates, late readings and readings from before their first.
    private func world(seed: UInt64, isPaced: Bool) -> DetectorWorld {
        var world = DetectorWorld(seed: seed)
        world.settings.baselineEvery = 4
        world.settings.baselineWaitingMax = 6
        world.settings.samplesArchivedTogether = 3
        world.settings.inFlightMax = 2
        world.settings.statesStoredAtOnceMax = isPaced ? 0 : 100
        world.settings.statePauseMs = 500
        world.settings.checkpointEveryMs = 300
        var random = SplitMix64(seed: seed)
        for step in Int64(0)..<12 {
            for floor in 1...3 {
                let kw: Double = Int.random(in: 0..<4, using: &random) == 0 ? 14 : 5
                world.publish([reading(floor, minute: step * 10, kw: kw)])
                switch Int.random(in: 0..<12, using: &random) {
                case 0: world.publish([reading(floor, minute: step * 10, kw: kw)])
                case 1: world.publish([reading(floor, minute: step * 10 - 5, kw: 25)], receivedMs: world.nowMs + 1)
                case 2: world.publish([reading(floor, minute: step - 100)], receivedMs: world.nowMs + 1)
                default: break
                }
            }
        }
        return world
    }

    /// Runs a world, and replaces its detector after the given numbers of steps. Returns the number of steps.
    @discardableResult
    private func run(_ world: inout DetectorWorld, crashingAt crashes: Set<Int>) throws -> Int {
        var steps = 0
        while try world.step() {
            steps += 1
            if steps.isMultiple(of: 5) { world.tick(afterMs: 200) }
            if crashes.contains(steps) { try world.crash(losingCommits: UInt64(steps % 3 * 5)) }
        }
        try world.settleAndStoreAll()
        return steps
    }

    private func changes(_ world: DetectorWorld, floor: Int) -> [String] {
        world.reported.filter { $0.piano == floor }.map { "\($0.id) \($0.revision) \($0.cause) \($0.value)" }
    }

    @Test(arguments: UInt64(1)...2, [false, true])
    func `a crash at any output loses and doubles nothing`(seed: UInt64, isPaced: Bool) throws {
        var expected = world(seed: seed, isPaced: isPaced)
        let steps = try run(&expected, crashingAt: [])
        #expect(expected.reported.count > 8 && expected.lessons.count > 3 && !expected.archived.isEmpty)
        for step in 1...steps {
            var crashed = world(seed: seed, isPaced: isPaced)
            // Every other run crashes again while it recovers.
            try run(&crashed, crashingAt: step.isMultiple(of: 2) ? [step] : [step, step + 1 + step % 7])
            for floor in 1...3 {
                #expect(changes(crashed, floor: floor) == changes(expected, floor: floor), "step \(step)")
                #expect(try crashed.results(floor: floor) == expected.results(floor: floor), "step \(step)")
            }
        }
    }

    @Test(arguments: [1, 5, 200], [2, 200_000])
    func `batches and the bound on floors in memory do not change the result`(batchMax: Int, floorsMax: Int) throws {
        var (expected, found) = (world(seed: 3, isPaced: false), world(seed: 3, isPaced: true))
        (found.batchMax, found.settings.floorsInMemoryMax) = (batchMax, floorsMax)
        try run(&expected, crashingAt: [])
        try run(&found, crashingAt: [])
        #expect(found.conflicts == 0 && expected.conflicts == 0)
        for floor in 1...3 {
            #expect(changes(found, floor: floor) == changes(expected, floor: floor))
            #expect(try found.results(floor: floor) == expected.results(floor: floor))
        }
    }

    @Test func `few floors are stored before the commit and need no checkpoint`() throws {
        var world = DetectorWorld()
        world.publish((1...5).map { reading($0, minute: 0) })
        while world.committed == 0 { _ = try world.step() }
        #expect(world.storedFloors.sorted() == [1, 2, 3, 4, 5] && world.checkpoint == nil)
    }

    @Test func `many floors are stored at their pace, the longest waiting first, and alerts at once`() throws {
        var world = DetectorWorld()
        (world.settings.statesStoredAtOnceMax, world.settings.statePauseMs) = (2, 1_000)
        world.publish([4, 2, 3, 1].map { reading($0, minute: 0, kw: $0 == 3 ? 14 : 5) })
        try world.settle()
        #expect(world.storedFloors == [3] && world.reported.map(\.piano) == [3])
        #expect(world.committed == 4 && world.checkpoint == 0)
        for _ in 0..<2 {
            world.tick(afterMs: 1_000)
            try world.settle()
        }
        #expect(world.storedFloors == [3, 4, 2])
        world.tick(afterMs: 5_000)
        try world.settle()
        #expect(world.checkpoint == 3, "floor 1 was still in flight")
    }

    @Test func `floors that report together learn at different times`() throws {
        var world = DetectorWorld()
        (world.settings.baselineEvery, world.batchMax) = (20, 11)
        for minute in Int64(1)...20 { world.publish((0..<11).map { reading($0, minute: minute) }) }
        try world.settle()
        let first = (0..<11).map { floor in world.lessons.first { $0.floor == floor }?.count }
        #expect(first == Array(10...20))
    }

    @Test func `a long backlog of one floor never makes its document large`() throws {
        var world = DetectorWorld()
        world.batchMax = 2_000
        world.publish((0..<2_000).map { reading(1, minute: $0 * 15, kw: $0 % 8 < 4 ? 14 : 5) })
        var largest = 0
        while try world.step() { largest = max(largest, world.documents[1]?.bytes.count ?? 0) }
        #expect(world.reported.count >= 500 && largest < 100_000, "\(largest) bytes")
        #expect(try world.results(floor: 1).samples.samples.count == 2_000)
    }

    @Test func `readings wait while their floor has as many alerts as one write takes`() throws {
        var world = DetectorWorld()
        (world.batchMax, world.settings.alertsStoredTogetherMax) = (80, 4)
        world.publish((0..<80).map { reading(1, minute: $0 * 15, kw: $0 % 8 < 4 ? 14 : 5) })
        var largest = 0
        while try world.step() {
            for case .store(_, _, let alerts, _) in world.pending { largest = max(largest, alerts.count) }
        }
        #expect(largest == 4 && world.reported.count >= 20)
    }

    @Test(arguments: 0..<6)
    func `a silent meter is reported once by whichever detector survives`(crashAt: Int) throws {
        var world = DetectorWorld(seed: UInt64(crashAt))
        world.watchedSinceMs = Self.startMs
        world.publish((0..<5).map { reading(1, minute: $0) })
        try world.settle()
        world.tick(afterMs: 600_000)
        for _ in 0..<crashAt { _ = try world.step() }
        try world.crash()
        try world.settleAndStoreAll()
        #expect(world.reported.map { "\($0.type) \($0.revision)" } == ["no_data 1"])
    }

    @Test func `no meter is silent while the cluster is unreachable`() throws {
        var world = DetectorWorld()
        world.watchedSinceMs = Self.startMs
        world.publish((0..<5).map { reading(1, minute: $0) })
        try world.settle()
        world.nowMs += 600_000
        var watched = WatchedTime(nowMs: Self.startMs)
        watched.extend(nowMs: Self.startMs + 250_000, breakMaxMs: .max)
        world.send(.tick(watched))
        try world.settle()
        #expect(world.reported.isEmpty)
    }

    @Test func `a stored document skips only the readings that it has`() {
        var memory = DetectorMemory(partition: 3, settings: EnergyAgentSettings())
        func includes(partition: UInt32 = 3, offset: UInt64, receivedMs: Int64 = 5) -> Bool {
            var document = DetectorDocument(partition: partition, offset: 10, state: FloorState())
            document.receivedMs = 5
            memory.load(StoredFloor(floor: 1, document: document, version: nil))
            return memory.isSettled(
                ReceivedReading(
                    reading: reading(1, minute: 0), receivedMs: receivedMs, isHistory: false, offset: offset))
        }
        #expect(includes(offset: 9) && includes(offset: 0, receivedMs: 4))
        // The rest of one import, a recreated topic, and a floor that has moved.
        #expect(!includes(offset: 10) && !includes(offset: 0, receivedMs: 6) && !includes(partition: 2, offset: 0))
    }
}
