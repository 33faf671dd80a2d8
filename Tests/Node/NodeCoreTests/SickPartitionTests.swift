import NodeCore
import QueueCore
import Testing
import Wire

@testable import Simulation

@Suite struct SickPartitionTests {
    /// Adds the topic `audit`, which needs all three nodes. The victim leads no partition.
    private func auditedScene(_ limits: CoreLimits = CoreLimits()) throws -> (
        scene: TransactionCluster, audit: PartitionID, victim: Int
    ) {
        let scene = TransactionCluster(limits: limits)
        let order = CreateTopic(name: "audit", configuration: TopicConfiguration(partitions: 1, minInSync: 3))
        let made =
            if case .topics(let made)? = scene.ask(.createTopic(order)) { made.topics.first } else { TopicInfo?.none }
        let audit = PartitionID(topic: try #require(made).id, index: 0)
        _ = scene.ask(.transact(scene.increment([], publishing: true)))
        let primaries = [scene.log()?.primary, scene.batches(of: audit)?.primary]
        return (scene, audit, try #require((0..<3).first { !primaries.contains($0) }))
    }

    @Test(arguments: [
        TransactionDrill.Kind.sickPartitions, .replacedPrimaries, .twoFullDisks,
        .cancellations, .outcomeBudgets, .earlierPlans,
    ])
    func `the simulator's drill passes`(kind: TransactionDrill.Kind) throws {
        let seed = try #require(TransactionDrill.Kind.allCases.firstIndex(of: kind))
        #expect(try #require(TransactionDrill(seed: UInt64(seed))).run() == nil)
    }

    @Test func `transactions whose follower hangs free their keys, and publish once when it returns`() throws {
        var limits = CoreLimits()
        limits.transactions.votesMax = 4 * 69
        let (scene, audit, victim) = try auditedScene(limits)
        let node = (victim + 1) % 3
        scene.cluster.stall = { _, to, _, message in to == victim && message.type == .append ? nil : 0 }
        let clients = (0..<100).map { number in
            var request = scene.increment([Key("\(number)")], publishing: true)
            request.batches[0].partition = audit
            return scene.send(.transact(request), to: node)
        }
        // Each replica gives 70 votes, but not to the same attempts.
        let committed = clients.count { scene.response(to: $0)?.transacted?.isPending == true }
        #expect((70...80).contains(committed))
        #expect(
            scene.ask(.transact(scene.increment([Key("0")], publishing: true)), at: node)?.transacted?.isPending
                == false)
        #expect(scene.cluster.nodes[node]?.gauges.contains(Statistic.transactionsOverdue.item(70)) == true)
        scene.cluster.stall = { _, _, _, _ in 0 }
        scene.cluster.run(forMs: 5_000)
        #expect(!scene.cluster.hasVotes)
        #expect(scene.batches(of: audit)?.batches.count == committed)
    }

    @Test(arguments: [[0], [1], [2], [0, 1, 2]])
    func `a healthy partition takes transactions right after a stall`(stalled: [Int]) throws {
        let scene = try auditedScene().scene
        var isPublishing = false
        scene.cluster.syncMs = 20...20
        scene.cluster.stall = { _, _, _, message in
            if case .append(let append) = message, !append.batches.isEmpty { isPublishing = true }
            return message.type == .append ? 5 : 0
        }
        _ = scene.send(.transact(scene.increment([Key("a")], publishing: true)))
        #expect(scene.cluster.run(forMs: 1_000) { isPublishing })
        for node in stalled { scene.cluster.pause(node, forMs: 1_200) }
        scene.cluster.run(forMs: 1_200)
        #expect(scene.ask(.transact(scene.increment([Key("a")], publishing: true)))?.transacted?.isPending == false)
        #expect(scene.log()?.records.count == 3)
    }

    @Test(arguments: [false, true])
    func `schedules of a sick topic delay no other timer, and all fire later`(hangs: Bool) throws {
        var limits = CoreLimits()
        (limits.timers.inFlightMax.rounds, limits.timers.shareRoundsMax) = (8, (4, 2))
        let (scene, audit, victim) = try auditedScene(limits)
        let (cluster, record) = (scene.cluster, Record(key: nil, value: [1], timestampMs: 1))
        func put(_ key: TimerKey, _ value: [UInt8]) {
            let change = RegisterChange.put(value: value, ttlMs: nil, condition: .none)
            _ = scene.send(
                .writeRequest(WriteRequest(key: key.key, consistency: .quorum, change: change)), to: (victim + 1) % 3)
        }
        if hangs {
            cluster.stall = { _, _, _, message in
                if case .append(let append) = message, append.partition == audit { nil } else { 0 }
            }
        } else {
            cluster.crash(victim)
            cluster.announce(victim, .dead)
            cluster.run(forMs: 1_000)
        }
        let schedule = try StoredSchedule(
            topic: "audit", cron: "0 0 * * *", zoneName: "UTC", zoneFile: [], missed: .all, record: record,
            doneMs: cluster.wallMs - 86_400_000)
        for number in 0..<60 { put(.schedule("s\(number)"), try schedule.encoded()) }
        for round in 0..<6 {
            put(
                .record(topic: "t", dueMs: cluster.wallMs + 500, id: "\(round)"),
                try WaitingRecord(record, hasPointer: false).encoded())
            cluster.run(forMs: 700)
            #expect(scene.log()?.records.count == 2 + round)
        }
        cluster.stall = { _, _, _, _ in 0 }
        cluster.restart(victim)
        cluster.run(forMs: 8_000)
        #expect(scene.batches(of: audit)?.batches.count == 60)
    }
}
