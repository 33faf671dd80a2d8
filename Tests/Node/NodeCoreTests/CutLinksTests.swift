import NodeCore
import Simulation
import Testing
import Wire

@Suite struct CutLinksTests {
    @Test func `a node counts a link that stays down, until the other end is dead`() {
        let cluster = TransactionCluster().cluster
        var counts: [UInt64?] {
            cluster.nodes.map { $0?.gauges.first { $0.name == Statistic.linksCut.name }?.value }
        }
        cluster.input(0, .peerDown(NodeID(3)))
        cluster.run(forMs: cluster.limits.cutLinkMs / 2)
        #expect(counts == [0, 0, 0], "a connection may be made again at once")
        cluster.run(forMs: cluster.limits.cutLinkMs)
        #expect(counts == [1, 0, 0])
        cluster.announce(2, .dead)
        cluster.run(forMs: 100)
        #expect(counts == [0, 0, 0])
    }
}
