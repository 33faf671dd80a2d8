import NodeCore
import QueueCore
import Testing
import Wire

@testable import Simulation

/// The syncs and round trips in sequence of each request to a node (docs/internals/syncs.md). A sync here takes longer than all of a request's messages.
@Suite struct SyncCountTests {
    enum Request: CaseIterable {
        case get, put, delete, putIfAbsent, compareAndSet, refusedOnAbsentKey, acquire, publish
        case readingTransaction, writingTransaction, publishingTransaction
        case namedCompareAndSet, delayedRecord, update, earlyTransaction
    }

    private static let syncMs: UInt64 = 60
    // The default's ten minutes take long to simulate.
    private var scene = busyCluster(upkeepMs: 65_000)

    private static func busyCluster(upkeepMs: UInt64) -> TransactionCluster {
        var limits = CoreLimits()
        limits.ballotCeilingUpkeepMs = upkeepMs
        let scene = TransactionCluster(limits: limits)
        scene.cluster.syncMs = syncMs...syncMs
        scene.cluster.weather.delayMs = 1...1
        scene.publishSteadily(forMs: 2_000)
        return scene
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
        case .compareAndSet, .refusedOnAbsentKey, .namedCompareAndSet:
            let written = scene.ask(.put(1, to: request == .refusedOnAbsentKey ? Key("other") : key))
            let version = if case .writeAnswer(let answer)? = written { answer.version } else { Ballot?.none }
            let change = RegisterChange.put(value: [2], ttlMs: nil, condition: .version(try #require(version)))
            return request == .namedCompareAndSet
                ? .namedWrite(NamedWrite(key: key, name: 100, change: change)) : write(change)
        case .delayedRecord:
            let value = try WaitingRecord(Record(key: nil, value: [1], timestampMs: 1), hasPointer: false).encoded()
            let keys = (0...).lazy.map {
                TimerID(topic: "t", "\(key)/\($0)").key(dueMs: scene.cluster.wallMs + 3_600_000)
            }
            let timer = try #require(keys.first { scene.replicas(of: $0).first == scene.replicas(of: key).first })
            return .namedWrite(
                NamedWrite(key: timer, name: 100, change: .put(value: value, ttlMs: nil, condition: .absent)))
        case .update: return .transact(Transact(writes: [transaction.writes[0]], idempotency: transaction.idempotency))
        case .acquire: return write(.acquire(owner: "a", ttlMs: 30_000))
        case .publish: return .produce(Produce(partition: scene.partition, batch: transaction.batches[0].batch))
        case .readingTransaction: return .transact(Transact(reads: [key]))
        case .writingTransaction, .publishingTransaction, .earlyTransaction: return .transact(transaction)
        }
    }

    private func syncs(of request: Request, on key: Key, at node: Int, afterRestMs restMs: UInt64) throws -> UInt64 {
        try time(of: request, on: key, at: node, afterRestMs: restMs) / Self.syncMs
    }

    private func time(of request: Request, on key: Key, at node: Int, afterRestMs restMs: UInt64) throws -> UInt64 {
        let message = try message(request, on: key)
        scene.cluster.run(forMs: restMs)
        let beganMs = scene.cluster.nowMs
        let client = scene.send(message, to: node, flags: request == .earlyTransaction ? .bounded : [])
        #expect(try #require(scene.response(to: client)).errorCode == nil)
        return scene.cluster.nowMs - beganMs
    }

    @Test(arguments: zip(Request.allCases, [0, 1, 1, 1, 1, 0, 1, 1, 0, 1, 2, 1, 1, 1, 1] as [UInt64]))
    mutating func `a request takes its number of syncs, whenever it follows the last one`(
        request: Request, expected: UInt64
    )
        throws
    {
        // The upkeep of ceilings syncs by the clock, whatever the last request was. The next test covers it.
        scene = Self.busyCluster(upkeepMs: 0)
        let node = try #require(scene.log()).primary
        let counts = try (0..<10).map {
            try syncs(of: request, on: Key("k\($0)"), at: node, afterRestMs: 150 + 13 * $0)
        }
        // The first request finds the node's ballot ceiling cold.
        #expect(Set(counts.dropFirst()) == [expected], "\(counts)")
    }

    @Test(arguments: zip([Request.put, .acquire, .publish, .publishingTransaction], [1, 1, 1, 2] as [UInt64]))
    func `a rest of up to a minute adds no sync`(request: Request, expected: UInt64) throws {
        scene.cluster.skipsIdleTicks = true
        let node = try #require(scene.log()).primary
        let counts = try [1_100, 2_300, 3_700, 5_100, 9_900, 31_000, 60_000].map {
            try syncs(of: request, on: Key("k\($0)"), at: node, afterRestMs: $0)
        }
        // A request may arrive during the sync of a ceiling.
        #expect(counts.sorted()[counts.count / 2] == expected && counts.allSatisfy { $0 <= expected + 1 }, "\(counts)")
    }

    @Test(
        arguments: [(Request.put, 2), (.putIfAbsent, 3), (.publish, 1), (.publishingTransaction, 3)]
            as [(Request, UInt64)])
    func `an idle cluster first raises its ballot ceilings`(request: Request, expected: UInt64) throws {
        scene.cluster.skipsIdleTicks = true
        let node = try #require(scene.log()).primary
        let restMs = scene.cluster.limits.ballotCeilingUpkeepMs + 5_000
        #expect(try syncs(of: request, on: Key("k"), at: node, afterRestMs: restMs) == expected)
    }

    @Test(arguments: [0, 65_000] as [UInt64])
    func `deferred entries reach the disk without a request, and then the disks rest`(upkeepMs: UInt64) {
        let scene = Self.busyCluster(upkeepMs: upkeepMs)
        scene.cluster.skipsIdleTicks = true
        scene.cluster.run(forMs: upkeepMs + 4_000)
        let written = scene.cluster.stores.map(\.latest)
        #expect(scene.cluster.stores.allSatisfy { !$0.hasUnsynced })
        scene.cluster.run(forMs: 3_000)
        #expect(scene.cluster.stores.map(\.latest) == written)
    }

    /// The primary coordinates, and is the first replica of the keys. A request to another node adds a round trip for each of these.
    @Test(arguments: zip(Request.allCases, [1, 1, 1, 2, 2, 1, 2, 1, 1, 1, 2, 2, 2, 1, 1] as [UInt64]))
    func `a request takes its number of round trips between equal sites`(request: Request, expected: UInt64) throws {
        let roundTripMs: UInt64 = 40
        scene.cluster.syncMs = 1...1
        scene.cluster.weather.delayMs = roundTripMs / 2...roundTripMs / 2
        let node = try #require(scene.log()).primary
        let keys = (0...).lazy.map { Key("k\($0)") }.filter { key in
            [key, Key(key.bytes + [1])].allSatisfy { scene.replicas(of: $0).first == node }
        }
        let counts = try Array(keys.prefix(4)).map {
            try time(of: request, on: $0, at: node, afterRestMs: 300) / roundTripMs
        }
        #expect(Set(counts.dropFirst()) == [expected], "\(counts)")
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
