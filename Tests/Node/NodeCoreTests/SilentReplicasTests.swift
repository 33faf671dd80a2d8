import NodeCore
import Testing
import Wire

@testable import Simulation

/// A node freezes with its connections open. Gossip suspects it after 300 ms and declares it dead after 800.
@Suite struct SilentReplicasTests {
    private let key = Key("stock")

    @Test(arguments: 0..<3, [true, false])
    func `a transaction ends soon after the death of any node, at whichever step that froze`(
        frozen: Int, coordinates: Bool
    ) throws {
        for freezeMs: UInt64 in [0, 8, 16, 24, 32] {
            let (scene, other) = (TransactionCluster(), (frozen + 1) % 3)
            let cluster = scene.cluster
            var request = scene.increment([key], publishing: true)
            for node in 0..<3 { try #require(scene.ask(.transact(request), at: node)?.transacted != nil) }
            cluster.run(forMs: 50)
            request.idempotency = .init(key: Key(Transact.outcomePrefix + [1]), digest: 1)
            var client = scene.send(.transact(request), to: coordinates ? frozen : other)
            cluster.run(forMs: freezeMs)
            cluster.pause(frozen, forMs: 1_500)
            cluster.run(forMs: 300)
            cluster.announce(frozen, .suspect)
            if coordinates { client = scene.send(.transact(request), to: other) }
            cluster.run(forMs: 500)
            cluster.announce(frozen, .dead)
            cluster.run(forMs: 300)
            #expect(cluster.answer(of: client)?.transacted?.writes.first?.number == 4, "frozen after \(freezeMs) ms")
            cluster.run(forMs: 400)
            cluster.announce(frozen, .alive)
            cluster.run(forMs: 2_500)
            #expect(scene.number(of: key, at: frozen) == 4 && scene.log()?.records.count == 4)
        }
    }

    @Test func `a read leaves out a suspect, unless it needs it`() {
        let scene = TransactionCluster()
        let cluster = scene.cluster
        _ = scene.ask(.put(1, to: key, .all))
        cluster.pause(1, forMs: 1_000)
        cluster.announce(1, .suspect)
        let startMs = cluster.nowMs
        #expect(scene.number(of: key) == 1)
        #expect(cluster.nowMs - startMs < cluster.limits.coordinator.readHedgeMs)
        cluster.announce(2, .suspect)
        #expect(scene.number(of: key) == 1)
    }
}
