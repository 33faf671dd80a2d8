import NodeCore
import Simulation
import Testing
import Wire

/// A primary whose storage of topics is behind.
@Suite struct PublishPacerTests {
    private static let backlogBytes = 1 << 20
    private static let stuck = WritePressure(flushBytesPerSecond: 1 << 20, excessBytes: backlogBytes)

    private let scene: TopicScene
    private let primary: Int
    private var store: MemoryStore { scene.cluster.stores[primary] }

    init() throws {
        var limits = CoreLimits()
        limits.backlogBytesMax = Self.backlogBytes
        scene = try TopicScene(limits: limits)
        try scene.publish(["first"], producer: 9)
        primary = try #require(scene.primary)
    }

    /// Sends one record of incompressible bytes without waiting for the response.
    private func send(_ number: Int, bytes: Int = 10_000, producer: UInt64 = 0, sequence: UInt64 = 0) throws {
        var random = SplitMix64(seed: 1)
        let value = (0..<bytes).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        let batch = try RecordBatch(
            records: [Record(key: nil, value: value, timestampMs: 0)], producerID: producer, sequence: sequence)
        scene.cluster.request(9_000 + number, to: primary, .produce(Produce(partition: scene.partition, batch: batch)))
        scene.cluster.run(forMs: 1)
    }

    private func response(_ number: Int) -> Message? { scene.cluster.answer(of: 9_000 + number) }

    private func offset(_ number: Int) -> Offset? {
        if case .produced(let produced)? = response(number) { produced.baseOffset } else { nil }
    }

    private func gauge(_ name: String) -> UInt64? {
        scene.cluster.nodes[primary]?.gauges.first { $0.name == name }?.value
    }

    @Test func `neither a backlog of keys nor a full backlog of followers delays a publish`() throws {
        for (node, store) in scene.cluster.stores.enumerated() {
            store.backlogBytes = 4 * Self.backlogBytes
            store.writePressure = Self.stuck
            if node != primary { store.logBacklogBytes = Self.backlogBytes }
        }
        try send(0)
        scene.cluster.run(forMs: 50)
        #expect(offset(0) == 1 && gauge("publishes_paced_total") == 0)
    }

    @Test(arguments: [0, 7] as [UInt64])
    func `publishes wait and keep their order`(producer: UInt64) throws {
        store.logPressure = Self.stuck
        try send(0, producer: producer)
        try send(1, bytes: 10, producer: producer, sequence: 1)
        scene.cluster.run(forMs: 500)
        #expect(response(0) == nil && response(1) == nil)
        store.logPressure = WritePressure()
        try send(2, producer: producer, sequence: 2)
        scene.cluster.run(forMs: 50)
        #expect((0..<3).map(offset) == [1, 2, 3])
        #expect(gauge("publishes_waiting_bytes") == 0)
    }

    @Test func `publishes start at the rate of a late flush`() throws {
        store.logPressure = WritePressure(flushBytesPerSecond: 500_000)
        for number in 0..<30 { try send(number) }
        scene.cluster.run(forMs: 270)
        // 300 ms and a burst of 50 ms allow 175,000 bytes.
        #expect((15...19).contains((0..<30).compactMap(offset).count))
        scene.cluster.run(forMs: 400)
        #expect((0..<30).compactMap(offset) == Array(1...30))
    }

    @Test func `a publish that waits too long is refused and never stored`() throws {
        store.logBacklogBytes = Self.backlogBytes
        for number in 0..<2 {
            try send(number, bytes: 10)
            scene.cluster.run(forMs: 780)
            #expect(response(number) == nil)
            scene.cluster.run(forMs: 40)
            #expect(response(number)?.refusal == .overloaded)
        }
        #expect(gauge("publishes_slowed") == 1)
        #expect(scene.cluster.notes.count { $0.contains("slows its publishers: ") } == 1)
        store.logBacklogBytes = 0
        #expect(scene.cluster.run(forMs: 12_000) { gauge("publishes_slowed") == 0 })
        #expect(try scene.fetched(from: 0)?.values == ["first"])
    }

    @Test func `the bytes that wait are bounded`() throws {
        store.logPressure = Self.stuck
        for number in 0..<3 { try send(number, bytes: 530_000) }
        scene.cluster.run(forMs: 20)
        #expect((0..<3).map { response($0)?.refusal } == [nil, nil, .overloaded])
    }

    @Test func `small publishes and duplicates of stored batches do not wait`() throws {
        store.logPressure = Self.stuck
        try send(0, bytes: 10)
        try send(1)
        try send(2, producer: 9)
        scene.cluster.run(forMs: 50)
        #expect((0..<3).map(offset) == [1, nil, 0])
    }

    @Test func `a batch that waits twice is stored once, and a gap is found after the wait`() throws {
        store.logPressure = Self.stuck
        try send(0, producer: 7)
        try send(1, producer: 7)
        try send(2, producer: 7, sequence: 5)
        scene.cluster.run(forMs: 50)
        store.logPressure = WritePressure()
        scene.cluster.run(forMs: 50)
        #expect(offset(0) == 1 && offset(1) == 1 && response(2)?.refusal == .sequenceGap)
    }
}
