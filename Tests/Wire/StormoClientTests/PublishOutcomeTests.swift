import Synchronization
import TestKit
import Testing
import Wire

@testable import StormoClient

/// What callers learn of a publish whose records do not share one fate.
@Suite struct PublishOutcomeTests {
    /// A record for a partition of a topic with `partitions`.
    private func record(_ value: [UInt8] = [1], for partition: UInt64, of partitions: UInt64 = 2) throws -> Record {
        let key = try #require(
            (0..<1_000).lazy.map { Array("\($0)".utf8) }.first { XXH64.hash($0) % partitions == partition })
        return Record(key: key, value: value, timestampMs: 1)
    }

    /// A cluster of one node that does with publishes to partition 1 what `reply` says.
    private func withCluster(
        _ reply: @escaping @Sendable (FakeNode) -> FakeNode.Reply?,
        _ body: (FakeCluster, StormoClient) async throws -> Void
    ) async throws {
        let cluster = try await FakeCluster.start(1)
        cluster.store.makeTopic("t", partitions: 2)
        cluster.nodes[0].script { [node = cluster.nodes[0]] message in
            if case .produce(let produce) = message, produce.partition.index == 1 { reply(node) } else { nil }
        }
        try await cluster.withClient {
            $0.operationTimeoutMs = 300
            $0.publishTimeoutMs = 600
        } _: { client in
            try await body(cluster, client)
        }
        await cluster.stop()
    }

    @Test func aRefusedPartLeavesTheOthersIn() async throws {
        try await withCluster({ .answer($0.refusal(.noQuorum)) }) { _, client in
            let records = [try record(for: 0), try record(for: 1), try record(for: 0)]
            let outcome = await client.publishEach("t", records)
            #expect(
                outcome.fates == [
                    .stored(RecordPosition(partition: 0, offset: 0)), .absent,
                    .stored(RecordPosition(partition: 0, offset: 1)),
                ])
            // As a whole it must not be repeated.
            #expect(outcome.error?.isOutcomeUnknown == true)
            let whole = await failure { () async throws(ClientError) in try await client.publish("t", records) }
            #expect(whole?.isOutcomeUnknown == true, "\(String(describing: whole))")
            // What is not in for certain can be.
            let none = await failure { () async throws(ClientError) in try await client.publish("t", [records[1]]) }
            #expect(none == .noQuorum("noQuorum by n1"))
        }
    }

    @Test func aPartWithoutAnswerMayBeIn() async throws {
        try await withCluster({ _ in .doAndDrop }) { _, client in
            let outcome = await client.publishEach("t", [try record(for: 1)])
            #expect(outcome.fates == [.unknown] && outcome.error?.isOutcomeUnknown == true)
        }
    }

    @Test func whatDoesNotExistIsNotIn() async throws {
        try await withCluster({ _ in nil }) { _, client in
            let outcome = await client.publishEach(toExisting: "typo", [try record(for: 0), try record(for: 1)])
            #expect(outcome.fates == [.absent, .absent])
            guard case .refused(.unknownTopic, _)? = outcome.error else {
                Issue.record("\(String(describing: outcome.error))")
                return
            }
        }
    }

    /// Records of one key are published again behind those that came after them, if a later batch may overtake a refused one.
    @Test func laterBatchesDoNotOvertakeARefusedOne() async throws {
        let refusals = Mutex(1)
        try await withCluster { node in
            refusals.withLock { left in
                left -= 1
                return left >= 0 ? .answer(node.refusal(.invalid)) : nil
            }
        } _: { cluster, client in
            // Each makes a batch of its own.
            let records = try (0..<3).map { _ in try record(noise(700_000), for: 1) } + [record(for: 0)]
            let outcome = await client.publishEach("t", records)
            #expect(outcome.fates.prefix(3) == [.absent, .absent, .absent])
            #expect(outcome.fates[3] == .stored(RecordPosition(partition: 0, offset: 0)))
            // The next publish is not held back.
            #expect(try await client.publish("t", [records[0]]).first?.offset == 0)
        }
    }

    /// A client that ends says of a write that a node has taken what it knows: nothing.
    @Test func writesInFlightAreUnknownWhenTheClientEnds() async throws {
        let cluster = try await FakeCluster.start(1)
        cluster.nodes[0].script { if case .writeRequest = $0 { .silence } else { nil } }
        let writing = try await cluster.withClient { client in
            let writing = Task { await failure { () async throws(ClientError) in try await client.put(Key("k"), [1]) } }
            await eventually("the node has it") {
                cluster.nodes[0].received.contains { if case .writeRequest = $0 { true } else { false } }
            }
            return writing
        }
        #expect(await writing.value?.isOutcomeUnknown == true)
        await cluster.stop()
    }
}
