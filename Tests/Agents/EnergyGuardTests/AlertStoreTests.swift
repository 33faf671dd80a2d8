import ApplicationKit
import ApplicationTestKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Testing
import Wire

@testable import EnergyGuard

@Suite struct AlertStoreTests {
    private let cluster = MemoryCluster()
    private var store: EnergyStore { EnergyStore(client: cluster, logger: Logger(label: "test")) }
    private var eventCount: Int { cluster.records(EnergyTopics.alerts).count }

    private func alert(_ minute: Int64) -> AlertDocument {
        let atMs = 1_715_630_400_000 + minute * 60_000
        var alert = AlertDocument(
            Alert(piano: 1, type: .kwOver, value: 9, threshold: 5, severity: .warning, timestampMs: atMs))
        alert.revision = 1
        return alert
    }

    private func storeFloor(_ alerts: [AlertDocument], if condition: Condition) async throws -> Ballot? {
        let document = DetectorDocument(partition: 0, offset: 1, state: FloorState())
        return try await store.store(document, floor: 1, alerts: alerts, if: condition)?.version
    }

    @Test func `an overtaken detector reports nothing`() async throws {
        #expect(try await storeFloor([], if: .absent) != nil)
        #expect(try await storeFloor([alert(0)], if: .absent) == nil)
        #expect(eventCount == 0 && cluster.keys(prefix: EnergyKeys.alertsPrefix).isEmpty)
    }

    @Test func `a lost response and a repeated alert publish nothing twice`() async throws {
        let faults = Mutex([MemoryCluster.Fault.losesAnswer])
        cluster.setFault { $0 == .publish(EnergyTopics.alerts) ? faults.withLock { $0.popLast() } : nil }
        let version = try #require(try await storeFloor([alert(0)], if: .absent))
        _ = try await store.acknowledge(id: alert(0).id, by: "anna")
        #expect(try await storeFloor([alert(0), alert(0).resolved(atMs: 0)], if: .version(version)) != nil)
        let stored = try await store.notification(id: alert(0).id)
        #expect(eventCount == 2 && stored?.acknowledgedBy == "anna" && stored?.state == .resolved)
    }

    @Test func `the alerts that a release left are published once`() async throws {
        for (minute, end) in [(Int64(0), "}"), (1, #","unpublished":true}"#)] {
            let bytes = try Array(alert(minute).encoded().dropLast()) + end.utf8
            try await cluster.put(EnergyKeys.alert(id: alert(minute).id), bytes, ttlMs: nil, consistency: .quorum)
        }
        for _ in 0..<2 { try await store.report((0..<200).map(alert)) }
        #expect(eventCount == 199 && cluster.keys(prefix: EnergyKeys.alertsPrefix).count == 200)
    }
}
