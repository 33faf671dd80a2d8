import NodeCore
import Simulation
import Testing
import Wire

/// The shares of memory that clients' operations hold.
@Suite struct MemoryShareTests {
    private let scan = Message.scanRequest(ScanRequest(prefix: [], after: [], limit: 10, keysOnly: false))

    private func put(_ key: String, bytes: Int) -> Message {
        let change = RegisterChange.put(value: Array(repeating: 1, count: bytes), ttlMs: nil, condition: .none)
        return .writeRequest(WriteRequest(key: Key(key), consistency: .quorum, change: change))
    }

    private func isOverloaded(_ message: Message?) -> Bool {
        if case .error(let error)? = message { error.code == .overloaded } else { false }
    }

    private func gauge(_ name: String, _ node: Node?) -> UInt64? { node?.gauges.first { $0.name == name }?.value }

    @Test func aGreedyClientStopsAtHalfOfWhatOthersLeave() {
        var share = MemoryShare(bytesMax: 100)
        for (client, expected) in [(ChannelID(1), 50), (ChannelID(2), 75), (ChannelID(3), 88)] {
            while share.admits(client) { share.add(1, for: client) }
            #expect(share.heldBytes == expected)
        }
        share.set(0, for: ChannelID(1))
        #expect(share.heldBytes == 38 && share.admits(ChannelID(2)))
    }

    @Test func aScanWaitsForMemoryAndIsRefusedWhenNoneComes() throws {
        var limits = CoreLimits()
        limits.memory.scanBytesMax = 6 * limits.memory.pageBytes
        var lone = LoneNode(limits: limits)
        func takeAsked() -> [RequestID] {
            lone.takeSent().filter { $0.to == NodeID(2) && $0.message.type == .replicaScan }.map(\.request)
        }
        for client: UInt32 in 1...3 { lone.request(client, scan) }
        let first = takeAsked()
        try #require(first.count == 1)
        lone.answer(first[0], from: NodeID(2), .replicaPage(ReplicaPage(items: [], hasMore: false)))
        #expect(lone.answer(of: 1)?.type == .scanAnswer && takeAsked().count == 1)
        lone.run(forMs: 300)
        #expect(lone.answer(of: 2) == nil && isOverloaded(lone.answer(of: 3)))
        lone.run(forMs: 2_000)
        #expect(gauge("memory_scans_bytes", lone.node) == 0)
    }

    @Test func largeWritesThatQueueForOneKeyAreBoundedAndSmallOnesPass() {
        var limits = CoreLimits()
        limits.memory.valueBytesMax = 400_000
        var lone = LoneNode(limits: limits)
        for client: UInt32 in 1...3 { lone.request(client, put("k", bytes: 100_000)) }
        lone.request(4, put("k", bytes: 100))
        #expect((1...4).map { isOverloaded(lone.answer(of: $0)) } == [false, false, true, false])
        lone.run(forMs: 2_500)
        #expect(gauge("memory_values_bytes", lone.node) == 0)
    }

    @Test func aWatchThatDroppedValuesSendsALateClientBackToAScan() throws {
        var limits = CoreLimits()
        limits.memory.watchBytesMax = 50_000
        let cluster = VirtualCluster(count: 3, limits: limits)
        #expect(cluster.run(forMs: 5_000) { cluster.nodes.allSatisfy { $0?.ring != nil } })
        func watch(_ client: Int, from position: WatchPosition?) throws -> WatchAnswer {
            cluster.request(client, to: 0, .watchRequest(WatchRequest(prefix: [119], position: position, waitMs: 0)))
            cluster.run(forMs: 1_000)
            var found: WatchAnswer?
            if case .watchAnswer(let answer)? = cluster.answer(of: client) { found = answer }
            return try #require(found)
        }
        let position = try watch(100, from: nil).position
        for number in 1...20 {
            cluster.request(number, to: 1, put("w\(number)", bytes: 10_000))
            cluster.run(forMs: 100)
        }
        #expect((1...50_000).contains(try #require(gauge("memory_watches_bytes", cluster.nodes[0]))))
        #expect(try watch(101, from: position).items.count == 20)
    }
}
