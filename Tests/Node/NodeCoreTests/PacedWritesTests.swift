import NodeCore
import Simulation
import Testing
import Wire

/// A coordinator whose storage is behind.
@Suite struct PacedWritesTests {
    private static let stuck = WritePressure(flushBytesPerSecond: 1 << 20, excessBytes: 48 << 20)

    private func put(_ key: String) -> Message {
        let change = RegisterChange.put(value: [UInt8](repeating: 7, count: 64 << 10), ttlMs: nil, condition: .none)
        return .writeRequest(WriteRequest(key: Key(key), consistency: .quorum, change: change))
    }

    private func read(_ key: String) -> Message { .readRequest(ReadRequest(key: Key(key), consistency: .quorum)) }

    @Test func `a write that waits too long is refused, and no replica has seen it`() throws {
        var lone = LoneNode()
        lone.store.writePressure = Self.stuck
        lone.request(1, put("k"))
        lone.request(2, read("k"))
        lone.run(forMs: 790)
        #expect(lone.answer(of: 1) == nil)
        #expect(!lone.takeSent().contains { $0.message.type == .accept || $0.message.type == .replicaRead })
        lone.run(forMs: 10)
        let error: ErrorMessage? = if case .error(let error)? = lone.answer(of: 1) { error } else { nil }
        #expect(error?.code == .overloaded && error?.detail.contains("flushed to the database") == true)
        #expect(try lone.store.register(Key("k")) == .empty)
        let sent = lone.takeSent().map(\.message.type)
        #expect(sent.contains(.replicaRead) && !sent.contains(.accept), "the read has its turn now")
    }

    @Test func `writes go on when storage has caught up, and the log says why they waited`() {
        let cluster = VirtualCluster(count: 3)
        #expect(cluster.run(forMs: 10_000) { cluster.nodes.allSatisfy { $0?.ring != nil } })
        cluster.stores[0].writePressure = Self.stuck
        cluster.request(1, to: 0, put("first"))
        cluster.run(forMs: 700)
        cluster.request(2, to: 0, put("second"))
        cluster.run(forMs: 500)
        #expect(cluster.answer(of: 2) == nil)
        #expect(cluster.notes.count { $0.contains("slows its writers: data arrives faster than it can be") } == 1)
        #expect(cluster.nodes[0]?.gauges.contains { $0.name == "writes_slowed_by_flush" && $0.value == 1 } == true)
        cluster.stores[0].writePressure = WritePressure()
        cluster.run(forMs: 100)
        #expect(cluster.answer(of: 2)?.type == .writeAnswer)
        #expect(cluster.run(forMs: 12_000) { cluster.notes.contains { $0.contains("no longer slows") } })
    }
}
