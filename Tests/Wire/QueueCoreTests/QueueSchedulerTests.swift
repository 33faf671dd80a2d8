import Testing
import Wire

@testable import QueueCore

/// The simulator runs one partition under faults. These tests cover what several partitions add.
@Suite struct QueueSchedulerTests {
    private var definition = QueueDefinition(
        id: 1, topic: "t", topicID: nil, deadLetterTopic: "d", ackWaitMs: 100,
        policy: QueuePolicy(attemptsMax: 2, backoffMs: [], isOrdered: false), starts: [])
    private var scheduler: QueueScheduler
    private var time = QueueTime(localMs: 0, clusterMs: 0)
    private var (writes, number): (UInt64, UInt64) = (0, 0)

    init() {
        scheduler = QueueScheduler(definition, partitions: 2, tuning: .init(patienceMs: 4_000), seed: 1, at: time)
    }

    /// Serves a receive from two partitions of 100 records each, whose cluster answers at once.
    private mutating func receive(_ max: Int, acknowledging done: [QueueBatch] = []) throws -> [QueueBatch] {
        number += 2
        let acks = done.flatMap { batch in batch.handouts.map { (partition: batch.partition, delivery: $0.delivery) } }
        let outputs = scheduler.handle(
            .receive(number, max: max, waitMs: 0, ackWaitMs: nil),
            with: acks.isEmpty ? nil : .settle(number + 1, acks, .ack), at: time)
        let received = serve(outputs)
        return try #require(received).get()
    }

    private mutating func serve(_ first: [QueueScheduler.Output]) -> Result<[QueueBatch], QueueFault>? {
        var outputs = first
        var received: Result<[QueueBatch], QueueFault>?
        while !outputs.isEmpty {
            var inputs: [QueueScheduler.Input] = []
            switch outputs.removeFirst() {
            case .received(_, let result): received = result
            case .verify: inputs = [.configure(definition, partitions: 2), .verified]
            case .request(let partition, let request): inputs = [.response(partition: partition, respond(to: request))]
            default: break
            }
            for input in inputs { outputs += scheduler.handle(input, at: time) }
        }
        return received
    }

    private mutating func respond(to request: QueueRequest) -> QueueResponse {
        switch request {
        case .round:
            writes += 1
            return .round(.success(.applied(Ballot(time: HybridTime(writes), node: NodeID(1)))))
        case .fetch(let offset, _):
            let offsets = offset..<max(offset, 100)
            let items = offsets.map {
                QueueRecords.Item(offset: $0, record: Record(key: nil, value: [], timestampMs: 0))
            }
            return .fetched(.success(.init(items: items, offsets: offsets, log: 0..<100)))
        default: return .state(.success(nil))
        }
    }

    @Test mutating func `a message whose worker died shares its receive with no other partition`() throws {
        let first = try receive(3)
        time = QueueTime(localMs: 100, clusterMs: 100)
        var retried: [Int] = []
        for _ in 0..<8 {
            let handouts = try receive(150).flatMap(\.handouts)
            if handouts.contains(where: { $0.attempt == 2 }) { retried.append(handouts.count) }
        }
        #expect(first.map(\.handouts.count) == [3] && retried == [1, 1, 1])
    }

    @Test mutating func `an ack shares the round of the next receive, and no partition starves`() throws {
        var batches = try receive(1)
        var served = [0, 0]
        for _ in 0..<63 {
            batches = try receive(1, acknowledging: batches)
            served[Int(batches[0].partition)] += 1
        }
        #expect(served == [31, 32] && writes == 64 + 3)
    }

    @Test mutating func `workers that only wait cause no request, until a signal names a new record`() throws {
        _ = try receive(1, acknowledging: receive(200))
        func wait(atMs: UInt64) -> [QueueScheduler.Output] {
            (time, number) = (QueueTime(localMs: atMs, clusterMs: atMs), number + 2)
            return scheduler.handle(.tick, at: time)
                + scheduler.handle(.receive(number, max: 1, waitMs: 50_000, ackWaitMs: nil), at: time)
        }
        _ = serve(wait(atMs: 0))
        for round: UInt64 in 1...5 {
            for output in wait(atMs: round * 50_000) {
                switch output {
                case .received, .wake: break
                default: Issue.record("\(output)")
                }
            }
        }
        let known = scheduler.handle(.signal(partition: 1, .highWatermark(100)), at: time)
        let news = scheduler.handle(.signal(partition: 1, .highWatermark(101)), at: time)
        #expect(known.isEmpty && news.contains { if case .request(1, .fetch(100, _)) = $0 { true } else { false } })
    }

    @Test mutating func `an idle client learns of a pause before it delivers`() throws {
        let before = try receive(1)
        definition.policy.isPaused = true
        time = QueueTime(localMs: QueueTuning.verifyMs, clusterMs: QueueTuning.verifyMs)
        let after = try receive(1)
        #expect(before.count == 1 && after.isEmpty)
    }

    @Test func `transactions yield when they take long, and pause by the cluster's clock`() throws {
        var turns = TransactionTurns()
        for clusterMs: UInt64 in [7_999, 8_000] {
            turns.request()
            let turn = turns.begin(nowMs: 0)
            #expect(turns.blocksRounds(nowMs: 249) && !turns.blocksRounds(nowMs: 250) && !turns.isDue)
            turns.end(try #require(turn), at: QueueTime(localMs: 0, clusterMs: clusterMs))
        }
        turns.request()
        #expect(!turns.blocksRounds(nowMs: 0))
        let (early, late) = (turns.begin(nowMs: 0), turns.begin(nowMs: turns.wakeMs(after: 0)))
        #expect(early == nil && late != nil)
    }
}
