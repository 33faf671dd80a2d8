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
}
