import EnergyGuardRules
import Testing

@Suite struct BackfillFilterTests {
    private func reading(_ atMs: Int64, kwh: Double, piano: Int = 1) -> Reading {
        Reading(piano: piano, kwh: kwh, kw: 1, amp: 4, volt: 230, timestampMs: atMs)
    }

    @Test func aFloorWithReadingsIsFilledUpToItsFirstOne() {
        var filter = BackfillFilter(firstMs: [1: 20], resumingAfter: [])
        let wanted = [reading(10, kwh: 1), reading(20, kwh: 2, piano: 2)]
        #expect(filter.missing(of: wanted + [reading(20, kwh: 2), reading(30, kwh: 3)]) == wanted)
    }

    @Test func aResumedBackfillGoesOnFromTheNewestRegister() {
        var filter = BackfillFilter(firstMs: [1: 10], resumingAfter: [reading(20, kwh: 500)])
        #expect(filter.missing(of: [reading(10, kwh: 1), reading(20, kwh: 2)]).isEmpty)
        #expect(filter.missing(of: [reading(30, kwh: 3), reading(40, kwh: 5)]).map(\.kwh) == [501, 503])
    }
}
