import NodeCore
import Simulation
import Testing
import Wire

/// New locks on a full disk take a bounded amount of its reserve.
@Suite struct FullDiskGrowthTests {
    @Test func newLocksStopAtTheAllowanceWhileHeldOnesAreRenewed() throws {
        var limits = CoreLimits()
        limits.replica.fullDiskGrowthBytesMax = 1_000
        let cluster = VirtualCluster(count: 1, limits: limits)
        #expect(cluster.run(forMs: 5_000) { cluster.nodes[0]?.ring != nil })
        cluster.stores[0].hasReserve = true
        var client = 0
        func write(_ lock: Int, _ change: RegisterChange) -> WriteAnswer? {
            client += 1
            let request = WriteRequest(key: .system("lock/\(lock)"), consistency: .serial, change: change)
            cluster.request(client, to: 0, .writeRequest(request))
            #expect(cluster.run(forMs: 2_500) { cluster.answer(of: client) != nil })
            return if case .writeAnswer(let answer)? = cluster.answer(of: client) { answer } else { nil }
        }
        let acquire = RegisterChange.acquire(owner: "a", ttlMs: 3_600_000)
        cluster.stores[0].readOnlyReason = "the disk is full"
        let tokens = (0..<10).compactMap { write($0, acquire)?.version }
        try #require((2...8).contains(tokens.count))
        #expect(write(0, .renew(token: tokens[0], ttlMs: 3_600_000))?.applied == true)

        cluster.stores[0].readOnlyReason = nil
        cluster.run(forMs: 1_000)
        cluster.stores[0].readOnlyReason = "the disk is full"
        #expect(write(10, acquire)?.applied == true)
    }
}
