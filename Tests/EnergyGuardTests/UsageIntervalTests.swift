import EnergyGuardRules
import Testing

@testable import EnergyGuard

/// Files that say what was used in each interval.
struct UsageIntervalTests {
    /// 2026-11-01T00:00:00Z, a Sunday.
    private static let start: Int64 = 1_793_491_200_000
    private static let hour: Int64 = 3_600_000
    private static let nowMs = start + 400 * 24 * hour

    private func row(_ hours: Double, _ kwh: Double) -> Reading {
        Reading(piano: 1, kwh: kwh, kw: 0, amp: 0, volt: 230, timestampMs: Self.start + Int64(hours * 3_600_000))
    }

    /// Readings as `hour:kwh:kw`.
    private func texts(
        _ rows: [Reading], after newest: Reading? = nil, everyMs: Int64? = nil, stamps: UsageIntervals.Stamps? = nil
    ) -> [String] {
        var usage = UsageIntervals(everyMs: everyMs, stamps: stamps, fillsPower: true, zone: .utc)
        usage.begin(1, after: newest)
        let outcome = usage.readings(of: rows, nowMs: Self.nowMs)
        return outcome.readings.map { reading in
            "\(Double(reading.timestampMs - Self.start) / 3_600_000):\(reading.kwh ?? .nan):\(((reading.kw ?? .nan) * 100).rounded() / 100)"
        } + (outcome.missing > 0 ? ["missing \(outcome.missing)"] : []) + outcome.problems.map { _ in "problem" }
    }

    @Test func intervalsAddUpToARegister() {
        #expect(
            texts([row(0, 1), row(1, 50), row(2, 2)]) == [
                "0.0:0.0:1.0", "1.0:1.0:1.0", "2.0:51.0:50.0", "3.0:53.0:2.0",
            ])
        #expect(
            texts([row(0, 1), row(1, 1), row(5, 3)])
                == ["0.0:0.0:1.0", "1.0:1.0:1.0", "2.0:2.0:1.0", "5.0:2.0:3.0", "6.0:5.0:3.0", "missing 3"])
    }

    @Test func daysAndMonthsAreThoseOfTheCalendar() {
        #expect(texts([row(0, 24), row(24, 48)]) == ["0.0:0.0:1.0", "24.0:24.0:1.0", "48.0:72.0:2.0"])
        #expect(texts([row(0, 720), row(720, 744)]) == ["0.0:0.0:1.0", "720.0:720.0:1.0", "1464.0:1464.0:1.0"])
    }

    @Test func theFirstDayShowsWhetherTimesAreEnds() {
        let ends = (1...96).map { row(Double($0) / 4, 0.25) }
        #expect(texts(ends).first == "0.0:0.0:1.0" && texts(ends).last == "24.0:24.0:1.0")
        #expect(texts(ends, stamps: .start).last == "24.25:24.0:1.0")
        #expect(texts((0..<96).map { row(Double($0) / 4, 0.25) }).last == "24.0:24.0:1.0")
    }

    @Test func aFirstRowWithoutAValueStillShowsWhatTimesAre() {
        func begin(tableAt quarter: Int64) -> Int64? {
            var usage = UsageIntervals(everyMs: nil, stamps: nil, fillsPower: true, zone: .utc)
            usage.begin(tableAtMs: Self.start + quarter * 900_000)
            usage.begin(1, after: nil)
            let rows = (1...96).map { row(Double($0) / 4, 0.25) }
            return usage.readings(of: rows, nowMs: Self.nowMs).readings.first.map {
                ($0.timestampMs - Self.start) / 900_000
            }
        }
        #expect(begin(tableAt: 0) == 1, "the row of midnight is there, and empty: times are beginnings")
        #expect(begin(tableAt: 1) == 0)
    }

    @Test func theNextFileGoesOnFromWhatIsKnown() {
        #expect(texts([row(1, 2)]) == ["problem"])
        #expect(texts([row(1, 2)], after: row(1, 7), everyMs: Self.hour) == ["2.0:9.0:2.0"])
        // An export of the last hours has some that are known.
        #expect(
            texts([row(0, 1), row(1, 2), row(2, 3)], after: row(2, 7))
                == ["0.0:4.0:1.0", "1.0:5.0:1.0", "2.0:7.0:2.0", "3.0:10.0:3.0"])
        // A past that ends long before.
        #expect(texts([row(0, 1), row(1, 2)], after: row(90, 7)) == ["0.0:0.0:1.0", "1.0:1.0:1.0", "2.0:3.0:2.0"])
    }

    @Test func whatCannotBeSpoilsNothing() {
        #expect(
            texts([row(0, 1), row(1, 1e9), row(2, 1)])
                == ["0.0:0.0:1.0", "1.0:1.0:1.0", "2.0:1.0:1.0", "3.0:2.0:1.0", "missing 1", "problem"])
    }
}
