import NodeCore
import Simulation
import Testing
import Wire

@Suite struct StoredFactTests {
    @Test func `version 1 of an outage stays readable`() {
        let outage: [UInt8] = [1, 0, 1, 0, 0, 0, 0, 0, 0]
        #expect(DoubtedOutage.decode(outage) == 256 && DoubtedOutage.encode(256) == outage)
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
