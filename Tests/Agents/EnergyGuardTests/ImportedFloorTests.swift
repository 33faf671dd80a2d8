import EnergyGuardRules
import JSON
import Settings
import Testing

@testable import EnergyGuard

/// What the detector makes of imported readings, and of meters with export or without a register.
@Suite struct ImportedFloorTests {
    private static let startMs: Int64 = 1_715_630_400_000

    private func readings(minutes: Range<Int64>, origin: Double = 0, kw: Double = 3) -> [Reading] {
        minutes.map {
            Reading(piano: 1, kwh: origin + Double($0) / 20, kw: kw, timestampMs: Self.startMs + $0 * 60_000)
        }
    }

    private func alerts(_ world: DetectorWorld) -> [String] {
        world.reported.filter { $0.cause == .began }.map(\.type)
    }

    private func wait(hours: Int64, _ world: inout DetectorWorld) throws {
        try world.settleAndStoreAll()
        world.tick(afterMs: hours * 3_600_000)
        try world.settleAndStoreAll()
    }

    @Test func `the past raises no alert, and its intervals do not delay that of a dead meter`() throws {
        var world = DetectorWorld()
        world.watchedSinceMs = Self.startMs
        let hourly = readings(minutes: 0..<600, kw: 14).filter { $0.timestampMs % 3_600_000 == 0 }
        world.publish(hourly, receivedMs: Self.startMs + 36_000_000, importRevision: "a")
        world.publish(readings(minutes: 601..<606))
        try world.settleAndStoreAll()
        #expect(world.reported.isEmpty)
        world.tick(afterMs: 300_000)
        try world.settleAndStoreAll()
        #expect(alerts(world) == ["no_data"])
    }

    @Test func `a real reading discards simulated ones, and later ones are ignored`() {
        var memory = DetectorMemory(partition: 0, settings: EnergyAgentSettings())
        memory.load(StoredFloor(floor: 1, document: nil, version: nil))
        var baselines: [Int: LearnedBaseline?] = [:]
        for (index, reading) in readings(minutes: 0..<5).enumerated() {
            let received = ReceivedReading(
                reading: reading, receivedMs: reading.timestampMs, isHistory: false, offset: UInt64(index),
                isSimulated: index != 2)
            memory.evaluate(received, rules: BuildingRules(), baselines: &baselines, nowMs: reading.timestampMs)
        }
        let document = memory.beginStore(1).document
        #expect(document.meterSamples.drawn.samples.map(\.kwh) == [0.1])
        #expect(document.state.hasRealReadings && document.state.removedMs != nil)
    }

    @Test func `the simulator starts beside a broker only if it is asked to`() {
        #expect(SensorSimulatorAgent.isStartedByUp { _ in false })
        #expect(!SensorSimulatorAgent.isStartedByUp { $0.key == "energy.mqtt-broker" })
        #expect(SensorSimulatorAgent.isStartedByUp { ["energy.mqtt-broker", "energy.floors"].contains($0.key) })
    }

    @Test func `the last minutes of a file raise alerts and teach the baseline, and only a live meter falls silent`()
        throws
    {
        var world = DetectorWorld()
        world.watchedSinceMs = Self.startMs
        world.publish(readings(minutes: 0..<10, kw: 14), receivedMs: Self.startMs + 600_000, importRevision: "a")
        try wait(hours: 5, &world)
        #expect(alerts(world) == ["kw_over"])
        #expect(try world.results(floor: 1).baseline?.sinceMs == Self.startMs)
        #expect(try world.samples(floor: 1).count == 0)
        // The meter's register is 900 kWh ahead of the file's sum, which is not energy.
        world.publish(readings(minutes: 320..<325, origin: 900))
        try wait(hours: 24, &world)
        #expect(alerts(world) == ["kw_over", "no_data"])
    }

    @Test func `the rest of an undone import is skipped, and its correction is evaluated`() throws {
        var world = DetectorWorld()
        let nowMs = Self.startMs + 3_600_000
        world.publish(readings(minutes: 0..<10), receivedMs: nowMs, importRevision: "a")
        try world.settleAndStoreAll()
        var document = try #require(world.stored(1).document)
        document.state.undoImport(revision: "a", isOnlyData: true)
        let text = String(decoding: try JSONDocument.encode(document), as: UTF8.self)
        world.restore(floor: 1, document: text, baseline: nil)
        world.publish(readings(minutes: 10..<20), receivedMs: nowMs, importRevision: "a")
        world.publish(readings(minutes: 0..<5, kw: 14), receivedMs: nowMs, importRevision: "b")
        try world.settleAndStoreAll()
        #expect(try world.stored(1).document?.state.importRevision == "b")
        #expect(try world.stored(1).document?.state.clock.lastMs == Self.startMs + 4 * 60_000)
    }

    @Test func `exported energy and power survive the detector's document and a stored day`() throws {
        var world = DetectorWorld()
        world.settings.samplesArchivedTogether = 3
        let live = (Int64(0)...60).map {
            Reading(piano: 1, exportedKwh: Double($0) / 30, kw: 3, timestampMs: Self.startMs + $0 * 60_000)
        }
        world.publish(live)
        try world.settleAndStoreAll()
        var day = SampleDay(generation: nil)
        day.merge(try world.samples(floor: 1))
        let sources = MeterSources(
            live: try JSONDocument.decode(SampleDay.self, from: JSONDocument.encode(day)).samples)
        let kwh = [EnergyFlow.drawn, .exported].map { flow in
            sources.quarters(in: 0..<Int64.max)[flow].map { ($0.kwh * 1e4).rounded() / 1e4 }
        }
        #expect(kwh == [[0.75, 0.75, 0.75, 0.75], [0.5, 0.5, 0.5, 0.5]])
    }
}
