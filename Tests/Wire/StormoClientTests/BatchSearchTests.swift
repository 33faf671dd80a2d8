import Synchronization
import Testing
import Wire

@testable import StormoClient

@Suite struct BatchSearchTests {
    @Test(arguments: [true, false])
    func `a first batch is stored once although its producer was forgotten`(wasStored: Bool) async throws {
        let cluster = try await FakeCluster.start(1)
        let store = cluster.store
        let isFirst = Mutex(true)
        let partition = PartitionID(topic: store.makeTopic("t", partitions: 1).id, index: 0)
        cluster.nodes[0].script { message in
            guard case .produce(let produce) = message, isFirst.withLock({ exchange(&$0, with: false) }) else {
                return nil
            }
            var log = wasStored ? [produce.batch] : []
            log.append(RecordBatch(emptyOf: UInt32(WireLimits.producersMax), at: Offset(log.count)))
            for index in log.indices { log[index].appendedMs = .max }
            store.state.withLock { $0.logs[partition] = log }
            return .drop
        }
        try await cluster.withClient { client in
            let positions = try await client.publish("t", [Record(key: nil, value: [1], timestampMs: 1)])
            #expect(positions.map(\.offset) == [wasStored ? 0 : Offset(WireLimits.producersMax)])
        }
        #expect(try store.records(partition).count == 1)
        await cluster.stop()
    }

    @Test(arguments: [true, false], [true, false])
    func `a late retry searches a short log only if its producer may be evicted`(isEvicted: Bool, isTrimmed: Bool)
        async throws
    {
        let batch = try RecordBatch(records: [Record(key: nil, value: [1], timestampMs: 1)], producerID: 7)
        let first: Offset = isTrimmed ? 1 : 0
        var search = BatchSearch(for: 7, in: PartitionID(topic: TopicID(1), index: 0), sinceMs: 1_000)
        do throws(ClientError) {
            let found = try await search.run(nowMs: 60_000) { request throws(ClientError) in
                guard request.type == .offsetRequest else {
                    return .fetched(Fetched(epoch: 1, highWatermark: 1, firstOffset: 0, batches: [batch]))
                }
                return .offsetAnswer(
                    OffsetAnswer(
                        epoch: 1, offset: first, highWatermark: 1, firstOffset: first,
                        appendedMs: isEvicted ? 1_000 : 999))
            }
            #expect(found == (isEvicted ? batch : nil))
        } catch { #expect(isEvicted && isTrimmed && error.isOutcomeUnknown) }
    }
}
