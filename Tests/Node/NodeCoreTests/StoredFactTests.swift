import NodeCore
import Simulation
import Testing
import Wire

@Suite struct StoredFactTests {
    @Test func `version 1 of an outage becomes a step, and version 2 keeps it`() {
        let steps = StoredSteps.decode([1, 0, 1, 0, 0, 0, 0, 0, 0], floorMs: 1_000, waitMs: 50)
        #expect(steps.steps == [.init(startMs: 744, lengthMs: 256, takenBackMs: 0, settlesMs: 1_050)])
        #expect(StoredSteps.decode([1, 0, 0, 0, 0, 0, 0, 0, 0], floorMs: 1_000, waitMs: 50) == TimeSteps())
        func number(_ low: UInt8, _ high: UInt8) -> [UInt8] { [low, high, 0, 0, 0, 0, 0, 0] }
        let parts: [[UInt8]] = [
            [2], number(0xE8, 3), [1, 0, 0, 0], number(0xE8, 2), number(0, 1), number(0, 0), number(0x1A, 4),
        ]
        let stored = Array(parts.joined())
        #expect(StoredSteps.encode(steps) == stored && StoredSteps.decode(stored, floorMs: 0, waitMs: 0) == steps)
    }

    @Test func `the protocol version is stored once, and never lowered`() {
        let store = MemoryStore()
        #expect(StoredProtocolVersion.advance(in: store) == nil && store.fact(.protocolVersion) == [2, 0])
        let latest = store.latest
        #expect(StoredProtocolVersion.advance(in: store) == nil && store.latest == latest)
        _ = store.apply(.fact(.protocolVersion, [3, 1]))
        #expect(StoredProtocolVersion.advance(in: store) == 259 && store.fact(.protocolVersion) == [3, 1])
    }
}
