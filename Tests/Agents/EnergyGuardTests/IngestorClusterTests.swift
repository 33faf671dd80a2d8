import ApplicationKit
import ApplicationTestKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Testing
import Wire

@testable import EnergyGuard

@Suite struct IngestorClusterTests {
    private let cluster = MemoryCluster()
    private let logger = Logger(label: "test")
    private let startMs = EnergyTime.nowMs() - 600_000
    private var store: EnergyStore { EnergyStore(client: cluster, logger: logger) }

    private func batch(_ values: [[UInt8]]) -> [PositionedRecord] {
        values.enumerated().map { offset, value in
            PositionedRecord(
                position: RecordPosition(partition: 0, offset: Offset(offset)),
                record: Record(key: Array("1".utf8), value: value, timestampMs: UInt64(startMs + 300_000)))
        }
    }

    /// Readings of floor 1 at these seconds, each with as many kW.
    private func readings(_ seconds: Int64...) -> [PositionedRecord] {
        batch(
            seconds.map {
                let reading = Reading(
                    piano: 1, kwh: 1, kw: Double($0), amp: 1, volt: 230, timestampMs: startMs + $0 * 1_000)
                return ReadingDocument(reading).encoded()
            })
    }

    @Test func `readings become history, and a restarted ingestor does not set latest back`() async throws {
        try await Ingestor(store: store, logger: logger).ingest(readings(10, 30) + batch([Array("junk".utf8)]))
        let restarted = Ingestor(store: store, logger: logger)
        try await restarted.ingest(readings(20))
        #expect(try await store.readings(floor: 1).map(\.reading.kw) == [30, 20, 10])
        #expect(try await store.latest(floor: 1)?.reading.kw == 30)
        #expect(try await store.listedFloors() == [1])
        #expect(restarted.counters.late == 1 && cluster.records(EnergyTopics.deadReadings).count == 1)
    }

    @Test func `a reading of a known floor takes two writes and no read`() async throws {
        let ingestor = Ingestor(store: store, logger: logger)
        try await ingestor.ingest(readings(1))
        let operations = Mutex<[MemoryCluster.Operation]>([])
        cluster.setFault { operation in
            operations.withLock { $0.append(operation) }
            return nil
        }
        try await ingestor.ingest(readings(2))
        let keys = [EnergyKeys.latest(floor: 1), EnergyKeys.reading(floor: 1, timestampMs: startMs + 2_000)]
        let seen = operations.withLock { $0 }
        #expect(seen.count == 2 && Set(seen) == Set(keys.map { .write($0.description) }))
    }

    @Test func `a batch whose responses were lost can be repeated`() async throws {
        let ingestor = Ingestor(store: store, logger: logger)
        try await ingestor.ingest(readings(1))
        cluster.setFault { _ in .losesAnswer }
        await #expect(throws: ClientError.self) { try await ingestor.ingest(readings(2)) }
        cluster.setFault(nil)
        try await ingestor.ingest(readings(2))
        #expect(try await store.readings(floor: 1).map(\.reading.kw) == [2, 1])
        #expect(try await store.latest(floor: 1)?.reading.kw == 2)
    }

    @Test func `a removed floor returns with its next reading`() async throws {
        let ingestor = Ingestor(store: store, logger: logger)
        try await ingestor.ingest(readings(20))
        for second: Int64 in [30, 10] {
            #expect(try await store.removeFloor(1))
            try await ingestor.ingest(readings(second))
            #expect(try await store.listedFloors() == [1])
            #expect(try await store.latest(floor: 1)?.reading.kw == Double(second))
        }
    }

    @Test func `a latest of a later release is preserved, and a damaged one is replaced`() async throws {
        let key = EnergyKeys.latest(floor: 1)
        let later = Array(#"{"version":2}"#.utf8)
        let ingestor = Ingestor(store: store, logger: logger)
        try await cluster.put(key, later, ttlMs: nil, consistency: .quorum)
        await #expect(throws: ClientError.laterVersion(key)) { try await ingestor.ingest(readings(1)) }
        #expect(try await store.documents.value(at: key)?.value == later)
        try await cluster.put(key, Array("junk".utf8), ttlMs: nil, consistency: .quorum)
        try await ingestor.ingest(readings(1))
        #expect(try await store.latest(floor: 1)?.reading.kw == 1)
    }
}
