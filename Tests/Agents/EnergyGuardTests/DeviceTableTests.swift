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

    @Test func `a cached register and a current in milliamperes are left out`() throws {
        var agent = try Agent(assigning: "zigbee2mqtt:plug")
        for (index, kwh) in [5, 5, 5, 7].enumerated() {
            try agent.receive(
                "zigbee2mqtt/plug", #"{"energy":\#(kwh),"power":2000,"voltage":230,"current":8700}"#,
                ms: Int64(index) * 1_200_000)
        }
        let readings = agent.changes(ms: 4_000_000).readings
        #expect(readings.map(\.kwh) == [5, nil, nil, 7])
        #expect(readings.compactMap(\.amp).isEmpty)
    }

    @Test func `a register is current when a load starts after a pause`() {
        var cache = CachedRegister()
        let found = [0, 600, 610].map { (minute: Int64) in cache.fresh(5, isFlowing: minute > 0, atMs: minute * 60_000)
        }
        #expect(found == [5, 5, nil])
    }

    @Test func `a telegram with a damaged digit is a problem and no reading`() throws {
        let telegram = "/X5\r\n\r\n1-0:1.8.1(000123.456*kWh)\r\n1-0:1.7.0(01.193*kW)\r\n!A8E2"
        let good = try MeterMessage.decode(topic: "p1/raw", payload: Array(telegram.utf8))[0]
        let bad = try MeterMessage.decode(
            topic: "p1/raw", payload: Array(telegram.replacing("01.193", with: "91.193").utf8))[0]
        #expect(good.values.count == 2 && bad.values.isEmpty && bad.problem != nil)
    }

    @Test func `a script with its own names is a problem until it is mapped`() throws {
        let payload = Array(#"{"Time":"2026-11-16T06:00:00","Z":{"a":1500,"b":250}}"#.utf8)
        let unknown = try MeterMessage.decode(topic: "tele/head/SENSOR", payload: payload)[0]
        #expect(unknown.problem != nil && unknown.scriptFields?["Z.a"] == 1_500)
        let mapped = try MeterMessage.decode(topic: "tele/head/SENSOR", payload: payload) { _ in
            FieldMapping(paths: ["kwh": "Z.a:Wh", "kw": "Z.b"])
        }
        #expect(mapped[0].values.map(\.number) == [1.5, 0.25])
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
            "tele/p/SENSOR", #"{"Time":"2026-11-16T07:07:00","ENERGY":{"Total":"?","Power":20000}}"#, ms: 0)
        let changes = agent.changes(ms: 0)
        #expect(changes.readings == [Reading(piano: 4, kw: 20, timestampMs: Self.six)])
        #expect(changes.states["tasmota:p"]?.problem?.contains("67 minutes ahead") == true)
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
