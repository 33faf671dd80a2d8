import EnergyGuardRules
import Testing

@testable import EnergyGuard

/// Meters without a register.
struct PowerSumTests {
    private func rows(_ quarters: ClosedRange<Int64>, kw: Double = 2) -> [Reading] {
        quarters.map { Reading(piano: 1, kwh: 0, kw: kw, amp: 9, volt: 230, timestampMs: $0 * 900_000) }
    }

    /// The registers of a file's readings when the cluster has `newest`.
    private func registers(_ rows: [Reading], after newest: Reading? = nil) -> [Double] {
        var sum = PowerSum()
        #expect(!sum.knows(1))
        sum.begin(1, after: newest)
        let filled = sum.filled(rows)
        #expect(sum.knows(1) && sum.endsMs[1] == max(rows.last?.timestampMs ?? 0, newest?.timestampMs ?? 0))
        return filled.compactMap(\.kwh)
    }

    private func known(_ quarter: Int64, kwh: Double) -> Reading {
        Reading(piano: 1, kwh: kwh, kw: 2, amp: 9, volt: 230, timestampMs: quarter * 900_000)
    }

    @Test func powerAddsUpOverTime() {
        #expect(registers(rows(0...4)) == [0, 0.5, 1, 1.5, 2])
        // Nothing is known of what was used in two hours without readings.
        #expect(registers(rows(0...1) + rows(9...10)) == [0, 0.5, 0.5, 1])
    }

    @Test func theNextFileGoesOnFromWhatIsKnown() {
        #expect(registers(rows(5...6), after: known(4, kwh: 7)) == [7.5, 8])
        // Two files that overlap count what they share once.
        #expect(registers(rows(3...6), after: known(4, kwh: 7)) == [6.5, 7, 7.5, 8])
        // An older file ends where the known register begins, or is a past of its own.
        #expect(registers(rows(0...3), after: known(4, kwh: 7)) == [5, 5.5, 6, 6.5])
        #expect(registers(rows(0...3), after: known(400, kwh: 7)) == [0, 0.5, 1, 1.5])
    }
}
