import Testing
import Wire

@Suite struct LeadHistoryTests {
    private static let startMs: UInt64 = 1_800_000_000_000
    private static let waitMs: UInt64 = 600_000

    private func history(_ changes: [(afterMs: UInt64, leadMs: Int64)]) -> LeadHistory {
        changes.reduce(into: LeadHistory()) {
            $0.set(leadMs: $1.leadMs, atMs: Self.startMs + $1.afterMs, waitMs: Self.waitMs, errorMs: 500)
        }
    }

    @Test(arguments: [-86_400_000, 86_400_000] as [Int64])
    func `clocks that return in time leave no trace, and hold back no timer`(leadMs: Int64) {
        let leads = history([(0, leadMs), (5_000, 300)])
        #expect(leads.periods.isEmpty && leads.settledLeadMs(atMs: Self.startMs + 5_001) == 0)
    }

    @Test func `dated timers follow a leap back at once, and a leap forward once it has lasted`() {
        #expect(history([(0, 9_000)]).settledLeadMs(atMs: Self.startMs) == 9_000)
        let leads = history([(0, -9_000)])
        #expect(leads.leadMs == -9_000 && leads.settledLeadMs(atMs: Self.startMs + Self.waitMs - 1) == 0)
        #expect(leads.settledLeadMs(atMs: Self.startMs + Self.waitMs) == -9_000)
    }

    @Test func `what happened under clocks that were ahead gets its true date, and what came before keeps its own`() {
        let leads = history([(0, 3_600_000)])
        #expect(leads.timeOfDayMs(ofClusterMs: Self.startMs - 60_000) == Self.startMs - 3_660_000)
        #expect(leads.timeOfDayMs(ofClusterMs: Self.startMs - 4_000_000) == Self.startMs - 4_000_000)
    }

    @Test func `every moment keeps its date through later outages, and the history is bounded`() {
        var random = SplitMix64(seed: 1)
        var (changes, leadMs) = ([(afterMs: UInt64, leadMs: Int64)](), Int64(0))
        for index in 0..<UInt64(100) {
            leadMs -= Int64(1_000 + random.next() % 1_000_000_000)
            changes.append((index * 2 * Self.waitMs, leadMs))
        }
        let leads = history(changes)
        #expect(leads.periods.count == 64 && leads.clusterMs(ofTimeOfDayMs: .max) == .max)
        for (afterMs, leadMs) in changes.suffix(62) + [(0, changes[0].leadMs)] {
            let timeMs = Self.startMs + afterMs
            #expect(leads.timeOfDayMs(ofClusterMs: timeMs + 7) == (timeMs + 7).less(leadMs))
            #expect(leads.clusterMs(ofTimeOfDayMs: (timeMs + 7).less(leadMs)) == timeMs + 7)
            #expect(leads.clusterMs(ofTimeOfDayMs: timeMs.less(leadMs) - 500) == timeMs, "a date of the outage")
        }
    }
}
