import ApplicationKit
import ApplicationTestKit
import EnergyGuardRules
import Logging
import StormoClient
import Testing
import Wire

@testable import EnergyGuard

@Suite struct DeviceTableTests {
    /// 2026-11-16T06:00:00Z.
    private static let six: Int64 = 1_794_808_800_000

    private struct Agent {
        var table = DeviceTable(states: [:], zone: .utc)
        var assignments = DeviceAssignments()

        init(assigning device: String) throws { try assignments.assign(device, to: 4) }

        mutating func receive(_ topic: String, _ payload: String, ms: Int64, isRetained: Bool = false) throws {
            _ = try table.add(
                BrokerMessage(topic: topic, payload: Array(payload.utf8), isRetained: isRetained, receivedMs: six + ms))
        }

        mutating func changes(ms: Int64) -> DeviceTable.Changes {
            table.closeDueReadings(nowMs: six + ms)
            return table.takeChanges(assignments: assignments, nowMs: six + ms)
        }
    }

    private let store = DeviceStore(
        cluster: MemoryCluster(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })

    private func put(_ key: String, _ text: String) async throws {
        _ = try await store.cluster.put(Key(key), Array(text.utf8), ttlMs: nil, consistency: .quorum)
    }

    @Test func anOpenReadingSurvivesARestart() async throws {
        var agent = try Agent(assigning: "shelly:p:0")
        try agent.receive("shellies/p/relay/0/power", "50", ms: 0)
        let changes = agent.changes(ms: 10)
        #expect(changes.readings.isEmpty)
        try await store.save(changes.states)
        agent.table = DeviceTable(states: try await store.states(), zone: .utc)
        try agent.receive("shellies/p/relay/0/energy", "60000", ms: 900)
        #expect(agent.changes(ms: 2_000).readings == [Reading(piano: 4, kwh: 1, kw: 0.05, timestampMs: Self.six)])
        #expect(agent.changes(ms: 9_000) == DeviceTable.Changes())
    }

    @Test func documentsOfVersion1AreReadAndLaterOnesRefused() async throws {
        try await put("energy:devices", #"{"content":{"floors":{"shelly:p:0":4}},"version":1}"#)
        try await put(
            "energy:broker:0", #"{"content":{"connected":false,"problem":"down","url":"mqtt://b:1"},"version":1}"#)
        try await put(
            "energy:device:shelly:p:0",
            #"{"content":{"format":"shelly","guessed":false,"open":{"at":1794808800000,"received":1794808800000,"stamped":false,"#
                + #""timed":false},"seen":1794808800000,"values":{"entries":[{"number":0.05,"part":0,"quantity":"power"}],"#
                + #""phases":0,"registers":0}},"version":1}"#)
        var agent = try Agent(assigning: "shelly:p:0")
        #expect(try await store.assignments().0 == agent.assignments)
        #expect(try await store.brokers() == [BrokerStatus(url: "mqtt://b:1", problem: "down")])
        agent.table = DeviceTable(states: try await store.states(), zone: .utc)
        #expect(agent.changes(ms: 2_000).readings.map(\.kw) == [0.05])
        try await put("energy:devices", #"{"content":{"floors":{}},"version":2}"#)
        await #expect(throws: DocumentError.self) { try await store.assignments() }
        await #expect(throws: DocumentError.self) { try await store.assign("dsmr", to: 1) }
    }

    @Test func aFloorHasOneDevice() async throws {
        try await store.assign("dsmr:a", to: 1)
        try await store.assign("dsmr:a", to: 1)
        await #expect(throws: DeviceAssignments.Refusal.floorTaken(by: "dsmr:a")) {
            try await store.assign("dsmr:b", to: 1)
        }
        try await store.assign("dsmr:a", to: nil)
        try await store.assign("dsmr:b", to: 1)
        #expect(try await store.assignments().0.floors == ["dsmr:b": 1])
    }

    @Test func aRetainedMessageMakesAReadingOnlyWithANewTimestamp() throws {
        var agent = try Agent(assigning: "zigbee2mqtt:p")
        try agent.receive("zigbee2mqtt/p", #"{"energy":1,"power":50}"#, ms: 0, isRetained: true)
        let listed = agent.changes(ms: 5_000)
        #expect(listed.readings.isEmpty && listed.states["zigbee2mqtt:p"]?.lastKnown?.kwh == 1)
        try agent.receive("zigbee2mqtt/p", #"{"power":60}"#, ms: 6_000)
        #expect(agent.changes(ms: 6_000).readings.map(\.kwh) == [nil])
        for _ in 0..<2 {
            try agent.receive(
                "zigbee2mqtt/p", #"{"energy":2,"last_seen":"2026-11-16T06:00:07Z"}"#, ms: 9_000, isRetained: true)
        }
        #expect(agent.changes(ms: 20_000).readings.map(\.timestampMs) == [Self.six + 7_000])
    }

    @Test(arguments: [(60_000, [2, 3, 4]), (3_600_000, [nil, nil, 4])] as [(Int64, [Double?])])
    func aBacklogWithoutTimesKeepsOnlyItsLastRegisterAfterAnOutage(outageMs: Int64, registers: [Double?]) throws {
        var agent = try Agent(assigning: "zigbee2mqtt:p")
        try agent.receive("zigbee2mqtt/p", #"{"energy":1,"power":1}"#, ms: 0)
        #expect(agent.changes(ms: 0).readings.count == 1)
        for kwh in 2...4 { try agent.receive("zigbee2mqtt/p", #"{"energy":\#(kwh),"power":\#(kwh)000}"#, ms: outageMs) }
        let readings = agent.changes(ms: outageMs + 2_000).readings
        #expect(readings.map(\.kwh) == registers && readings.map(\.kw) == [2, 3, 4])
        #expect(Set(readings.map(\.timestampMs)).count == 3)
    }

    @Test func aMeterThatReportsEverySecondGetsItsRegisterBackAfterAnOutage() throws {
        var agent = try Agent(assigning: "zigbee2mqtt:p")
        for second in [0] + Array(3_600..<3_640) as [Int64] {
            try agent.receive("zigbee2mqtt/p", #"{"energy":\#(second),"power":1}"#, ms: second * 1_000)
        }
        #expect(agent.changes(ms: 3_639_000).readings.suffix(5).map(\.kwh) == [3_635, 3_636, 3_637, 3_638, 3_639])
    }

    @Test func aBadValueOrClockLeavesTheRestOfTheMessage() throws {
        var agent = try Agent(assigning: "tasmota:p")
        try agent.receive(
            "tele/p/SENSOR", #"{"Time":"2026-11-16T07:00:00","ENERGY":{"Total":"?","Power":20000}}"#, ms: 0)
        let changes = agent.changes(ms: 0)
        #expect(changes.readings == [Reading(piano: 4, kw: 20, timestampMs: Self.six)])
        #expect(changes.states["tasmota:p"]?.problem?.contains("60 minutes ahead") == true)
    }

    @Test func aPhaseThatDiesIsReported() throws {
        var agent = try Agent(assigning: "tasmota:p")
        try agent.receive("tele/p/SENSOR", #"{"ENERGY":{"Voltage":[230,230,0]}}"#, ms: 0)
        try agent.receive("tele/p/SENSOR", #"{"ENERGY":{"Voltage":[230,0,0]}}"#, ms: 9_000)
        #expect(agent.changes(ms: 9_000).readings.map { $0.phases.map(\.volt) } == [[230, 230], [230, 0]])
    }

    @Test func theLongestSilentUnassignedDevicesMakeRoom() throws {
        var agent = try Agent(assigning: "tasmota:0")
        for number in 0..<DeviceTable.unassignedMax + 3 {
            try agent.receive("tele/\(number)/SENSOR", #"{"ENERGY":{"Power":1}}"#, ms: Int64(number))
        }
        let changes = agent.changes(ms: 2_000)
        #expect(changes.evicted.sorted() == ["tasmota:1", "tasmota:2"])
        #expect(changes.states.count == DeviceTable.unassignedMax + 1 && changes.readings.count == 1)
    }
}
