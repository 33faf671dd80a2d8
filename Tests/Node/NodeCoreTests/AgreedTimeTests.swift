import NodeCore
import Testing
import Wire

@Suite struct AgreedTimeTests {
    private static let version1: [UInt8] = [1, 0x00, 0x68, 0xE5, 0xCF, 0x8B, 0x01, 0, 0]
    private static let timeMs: UInt64 = 1_700_000_000_000

    private func leads(_ leadMs: Int64) -> LeadHistory {
        LeadHistory(changedMs: 1, settlesMs: 2, periods: [.init(fromMs: 9_000, dayMs: UInt64(9_000 - leadMs))])
    }

    @Test func `versions 1 and 2 are read, and no later one`() {
        #expect(AgreedTime(stored: Self.version1).storedMs == Self.timeMs)
        func number(_ low: UInt8, _ high: UInt8 = 0) -> [UInt8] { [low, high, 0, 0, 0, 0, 0, 0] }
        let history = [number(1), number(2), [1, 0, 0, 0], number(0x28, 0x23), number(0x29, 0x23)].joined()
        let fact = AgreedTime(stored: [2] + Self.version1.dropFirst() + history)
        #expect(fact.storedMs == Self.timeMs && fact.leads == leads(-1))
        #expect(AgreedTime(stored: [3] + Self.version1.dropFirst()).storedMs == nil)
    }

    @Test func `an agreed time is stored every ten seconds, and for a new lead`() {
        var fact = AgreedTime(stored: nil)
        func renew(afterMs: UInt64, leadMs: Int64 = 0, _ standing: NodeTime.Standing = .agreed) -> [UInt8]? {
            fact.renew(
                at: NodeTime(wallMs: Self.timeMs + afterMs, monotonicMs: 0, standing: standing),
                leads: leadMs == 0 ? LeadHistory() : leads(leadMs))
        }
        #expect(renew(afterMs: 0, .unavailable) == nil && renew(afterMs: 0, .behindOwnFloor) == nil)
        #expect(renew(afterMs: 0) == Self.version1)
        #expect(renew(afterMs: 9_000) == nil && renew(afterMs: 55_000) != nil)
        #expect(renew(afterMs: 60_000, leadMs: 5_000) != nil)
        #expect(renew(afterMs: 61_000, leadMs: 5_000) == nil)
        #expect(renew(afterMs: 70_000, leadMs: 5_000) != nil)
        #expect(AgreedTime(stored: renew(afterMs: 70_001, leadMs: -5_000)).leads == leads(-5_000))
        #expect(renew(afterMs: 79_000, leadMs: -5_000) == nil)
    }
}
