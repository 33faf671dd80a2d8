import NodeCore
import Testing
import Wire

@testable import Simulation

/// The syncs in sequence of each request to a node (docs/internals/syncs.md). A sync here takes longer than all of a request's messages.
@Suite struct SyncCountTests {
    enum Request: CaseIterable {
        case get, put, delete, putIfAbsent, compareAndSet, refusedOnAbsentKey, acquire, publish
        case readingTransaction, writingTransaction, publishingTransaction
    }

    private static let syncMs: UInt64 = 60
    private let scene = TransactionCluster.current()

    init() {
        scene.cluster.syncMs = Self.syncMs...Self.syncMs
        scene.cluster.weather.delayMs = 1...1
        scene.publishSteadily(forMs: 2_000)
    }

    private func message(_ request: Request, on key: Key) throws -> Message {
        func write(_ change: RegisterChange) -> Message {
            .writeRequest(WriteRequest(key: key, consistency: .quorum, change: change))
        }
        var transaction = scene.increment([key, Key(key.bytes + [1])], publishing: request != .writingTransaction)
        transaction.idempotency = .init(key: Key(Transact.outcomePrefix + key.bytes), digest: 1)
        switch request {
        case .get: return .readRequest(ReadRequest(key: key, consistency: .quorum))
        case .put: return .put(1, to: key)
        case .delete: return write(.delete(condition: .none))
        case .putIfAbsent: return write(.put(value: [1], ttlMs: nil, condition: .absent))
        case .compareAndSet, .refusedOnAbsentKey:
            let written = scene.ask(.put(1, to: request == .compareAndSet ? key : Key("other")))
            let version = if case .writeAnswer(let answer)? = written { answer.version } else { Ballot?.none }
            return write(.put(value: [2], ttlMs: nil, condition: .version(try #require(version))))
        case .acquire: return write(.acquire(owner: "a", ttlMs: 30_000))
        case .publish: return .produce(Produce(partition: scene.partition, batch: transaction.batches[0].batch))
        case .readingTransaction: return .transact(Transact(reads: [key]))
        case .writingTransaction, .publishingTransaction: return .transact(transaction)
        }
    }

    private func syncs(of request: Request, on key: Key, at node: Int, afterRestMs restMs: UInt64) throws -> UInt64 {
        let message = try message(request, on: key)
        scene.cluster.run(forMs: restMs)
        let beganMs = scene.cluster.nowMs
        #expect(try #require(scene.ask(message, at: node)).errorCode == nil)
        return (scene.cluster.nowMs - beganMs) / Self.syncMs
    }

    @Test(arguments: zip(Request.allCases, [0, 1, 1, 1, 1, 0, 1, 1, 0, 2, 3] as [UInt64]))
    func `a request takes its number of syncs, whenever it follows the last one`(request: Request, expected: UInt64)
        throws
    {
        let node = try #require(scene.log()).primary
        let counts = try (0..<10).map {
            try syncs(of: request, on: Key("k\($0)"), at: node, afterRestMs: 150 + 13 * $0)
        }
        // The first request finds the node's ballot ceiling and slots cold.
        #expect(Set(counts.dropFirst()) == [expected], "\(counts)")
    }

    @Test(
        arguments: [(Request.put, 2), (.putIfAbsent, 3), (.publish, 1), (.publishingTransaction, 5)]
            as [(Request, UInt64)])
    func `an idle cluster first raises its ballot ceilings`(request: Request, expected: UInt64) throws {
        let node = try #require(scene.log()).primary
        #expect(try syncs(of: request, on: Key("k"), at: node, afterRestMs: 5_000) == expected)
    }

    @Test func `deferred entries reach the disk without a request, and then the disks rest`() {
        scene.cluster.skipsIdleTicks = true
        scene.cluster.run(forMs: 4_000)
        let written = scene.cluster.stores.map(\.latest)
        #expect(scene.cluster.stores.allSatisfy { !$0.hasUnsynced })
        scene.cluster.run(forMs: 3_000)
        #expect(scene.cluster.stores.map(\.latest) == written)
    }

    @Test func `an image that lacks the last write is exposed`() {
        let image = scene.cluster.stores[2].afterCrash()
        _ = scene.ask(.put(1, to: Key("k")))
        scene.cluster.run(forMs: 10)
        scene.cluster.crash(2)
        scene.cluster.restore(2, from: image)
        scene.cluster.restart(2)
        #expect(scene.cluster.run(forMs: 1_000) { scene.cluster.nodes[2]?.counters[.rollbacks] == 1 })
    }
}
