import Simulation
import Testing
import Wire

@testable import NodeCore

/// An overwrite needs the stored state only when that may have a ballot as high as its own.
@Suite struct UnreadAcceptsTests {
    private let key = Key("k")

    private func accept(atMs: UInt64) -> Accept {
        let ballot = Ballot(time: HybridTime(milliseconds: atMs), node: NodeID(2))
        let cell = Cell(version: ballot, base: nil, content: .value([1]), expiryMs: nil)
        return Accept(key: key, ballot: ballot, cell: cell, next: nil)
    }

    @Test func `only a ballot above the earlier runs and above this run's needs no read`() {
        let store = MemoryStore()
        _ = store.apply(.fact(.ballotCeiling, BallotCeiling.encoded(HybridTime(milliseconds: 5_000))))
        var context = NodeContext(
            identity: PeerIdentity(role: .node, id: NodeID(1), name: "n1", incarnation: 1, address: "n1:1"),
            clusterName: "test", limits: CoreLimits(), store: store, time: NodeTime(wallMs: 5_000, monotonicMs: 0),
            randomSeed: 1)
        let replica = RegisterReplica(&context)
        #expect(!replica.acceptsUnread(accept(atMs: 5_000), context))
        #expect(replica.acceptsUnread(accept(atMs: 5_001), context))

        _ = store.apply(.register(key, RegisterState(promised: accept(atMs: 6_000).ballot, accepted: nil)))
        #expect(!replica.acceptsUnread(accept(atMs: 6_000), context))
        #expect(replica.acceptsUnread(accept(atMs: 6_001), context))

        store.readOnlyReason = "the disk is full"
        #expect(!replica.acceptsUnread(accept(atMs: 6_001), context))
    }
}
