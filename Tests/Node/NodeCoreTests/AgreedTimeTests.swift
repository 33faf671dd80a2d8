import NodeCore
import Testing

@Suite struct AgreedTimeTests {
    private static let version1: [UInt8] = [1, 0x00, 0x68, 0xE5, 0xCF, 0x8B, 0x01, 0, 0]
    private static let timeMs: UInt64 = 1_700_000_000_000

    @Test func `version 1 is read`() { #expect(AgreedTime(stored: Self.version1).storedMs == Self.timeMs) }

    @Test func `an agreed time is stored once, and again only under a lead`() {
        var fact = AgreedTime(stored: nil)
        func renew(afterMs: UInt64, leadMs: UInt64 = 0, _ standing: NodeTime.Standing = .agreed) -> [UInt8]? {
            fact.renew(at: NodeTime(wallMs: Self.timeMs + afterMs, monotonicMs: 0, leadMs: leadMs, standing: standing))
        }
        #expect(renew(afterMs: 0, .unavailable) == nil && renew(afterMs: 0, .behindOwnFloor) == nil)
        #expect(renew(afterMs: 0) == Self.version1)
        #expect(renew(afterMs: 60_000) == nil)
        #expect(renew(afterMs: 60_000, leadMs: 5_000) != nil)
        #expect(renew(afterMs: 61_000, leadMs: 5_000) == nil)
    }
}
