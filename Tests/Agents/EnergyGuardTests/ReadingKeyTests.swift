import EnergyGuardRules
import StormoClient
import Testing
import Wire

@testable import EnergyGuard

struct ReadingKeyTests {
    /// Eight readings of 4 kW, four of 20 kW and twelve of 4 kW, 30 s apart.
    private let readings = (0..<24).map { (step: Int) -> Reading in
        let raisedSteps = min(4, max(0, step - 7))
        let kwh = 100 + Double(4 * step + 16 * raisedSteps) / 120
        return Reading(
            piano: 7, kwh: kwh, kw: (8..<12).contains(step) ? 20 : 4, amp: 10, volt: 230,
            timestampMs: 1_715_630_400_000 + Int64(step) * 30_000)
    }

    private func record(_ reading: Reading, key: [UInt8]?) -> Record {
        Record(key: key, value: ReadingDocument(reading).encoded(), timestampMs: UInt64(reading.timestampMs))
    }

    @Test func `a gateway keys a reading by its floor, and keeps the producer's key`() {
        let keyed = record(readings[0], key: Array("7".utf8))
        #expect(ReadingKey.applied(to: keyed) == keyed)
        #expect(ReadingKey.applied(to: record(readings[0], key: nil)) == keyed)
        let other = ReadingKey.applied(to: record(readings[0], key: [1]))
        #expect(other.key == keyed.key && other.headers == [.init(name: "producer-key", value: [1])])
        let unreadable = Record(key: [1], value: Array("{".utf8), timestampMs: 1)
        #expect(ReadingKey.applied(to: unreadable) == unreadable)
    }

    @Test(arguments: 0..<UInt64(12)) func `a forwarded reading counts like a keyed one, despite a crash`(seed: UInt64)
        throws
    {
        var keyed = DetectorWorld(seed: seed)
        keyed.publish(readings)
        try keyed.settleAndStoreAll()
        #expect(keyed.log.count == readings.count && keyed.reported.contains { $0.type == "kw_over" })

        var world = DetectorWorld(seed: seed)
        world.publish(readings) { _ in seed.isMultiple(of: 2) ? nil : Array("sensor".utf8) }
        for _ in 0..<seed { _ = try world.step() }
        try world.crash()
        try world.settleAndStoreAll()
        #expect(Set(world.reported.map(\.id)) == Set(keyed.reported.map(\.id)))
        #expect(try world.samples(floor: 7) == keyed.samples(floor: 7))
    }

    @Test func `an overload that later readings have overtaken still raises its alert`() throws {
        var world = DetectorWorld()
        world.publish(readings.filter { $0.kw == 4 })
        for reading in readings where reading.kw == 20 { world.append(record(reading, key: nil)) }
        try world.settleAndStoreAll()
        #expect(world.reported.contains { $0.type == "kw_over" })
    }
}
