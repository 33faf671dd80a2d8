import EnergyGuardRules
import Testing

@testable import EnergyGuard

/// What comes in from other systems' meters, and what goes out to them.
@Suite struct ExchangeTests {
    /// 2024-05-19T12:00:00Z.
    private let now: Int64 = 1_716_120_000_000

    @Test func twoReadingsOfOneMomentAreTwo() {
        func reading(_ kw: Double, _ second: Int64 = 0) -> Reading {
            Reading(piano: 1, kwh: 1, kw: kw, amp: 0, volt: 230, timestampMs: now + second * 1_000)
        }
        let distinct = EnergyStore.distinct([reading(2), reading(25), reading(25), reading(3), reading(2, 1)])
        #expect(distinct.map { $0.timestampMs - now } == [0, 1, 1, 2, 1_000])
    }

    @Test func aCorpusIsScoredByItsRules() {
        var score = CorpusScore(CorpusScore.Profile.all[0])
        #expect(score.normalised == nil)
        // Found with its first row, and nothing else.
        #expect(score.add(rows: 1_000, windows: [400...499], detected: [400]) == 1)
        #expect(score.normalised == 100)
        // A window that is missed, a false row far behind it, and one in the rows that are not scored.
        let points = score.add(rows: 1_000, windows: [200...299], detected: [10, 900])
        #expect(abs(points + 1.11) < 1e-9)
        #expect(abs((score.normalised ?? 0) - 47.25) < 1e-9)
    }
}
