import Testing
import Wire

@testable import EnergyGuard

/// A user who takes what an import offers gets the right total, and a damaged file is not read in silence.
struct MeterFileOfferTests {
    /// Follows every offer, and returns the imports in which they end.
    private func outcomes(_ text: String, _ flags: [String: String] = [:], depth: Int = 0) -> [(
        flags: [String], kwh: Double
    )] {
        do throws(MeterFileRefusal) {
            return [(Array(flags.values), try MeterFiles.read(text, flags).summary.floors[0].kwh)]
        } catch {
            guard depth < 3, depth == 0 || !error.choices.isEmpty else {
                Issue.record("\(flags) leads nowhere: \(error)")
                return []
            }
            // The page and the terminal let these replace the flag that names the column.
            return error.choices.filter { $0.option != "mean-power" }.flatMap {
                outcomes(text, flags.merging([$0.option: $0.value]) { $1 }, depth: depth + 1)
            }
        }
    }

    private func twoHomes(_ rows: [[Int]], cell: (Int) -> String) -> String {
        let lines = rows.enumerated().map { "2025-01-\(13 + $0 / 24) \($0 % 24):00,\(cell($1[0])),\(cell($1[1]))\n" }
        return "Date,Cottage,Bungalow\n" + lines.joined()
    }

    @Test(arguments: 0..<UInt64(6)) func `an offer ends in a right total unless it states a wrong unit`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let wh = (0..<48).map { _ in (0..<2).map { _ in Int.random(in: 200...1_300, using: &random) } }
        let cells: [(Int) -> String] = [{ "\($0)" }, { "\($0).01" }, { "\(Double($0) / 1_000)" }]
        let ends = outcomes(twoHomes(wh, cell: cells[Int(seed % 3)])).filter {
            $0.flags.contains(seed % 3 == 2 ? "kWh" : "Wh")
        }
        let totals = (0..<2).map { home in Double(wh.reduce(0) { $0 + $1[home] }) / 1_000 }
        #expect(totals.allSatisfy { total in ends.contains { abs($0.kwh - total) < 0.01 } }, "\(ends)")
        #expect(
            ends.allSatisfy { end in (totals + [totals[0] + totals[1]]).contains { abs(end.kwh - $0) < 0.01 } },
            "\(ends)")
    }

    private func hours(_ header: String, separator: String = ",", cell: (Int) -> String) -> String {
        "Start\(separator)\(header)\n"
            + (0..<48).map { "2025-01-\(13 + $0 / 24) \($0 % 24):00\(separator)\(cell($0))\n" }.joined()
    }

    @Test func `a few days of usage that rise slowly may be a register`() {
        let days = "Date,Daily usage (kWh)\n2025-01-13,2400\n2025-01-14,2405\n2025-01-15,2411\n"
        #expect(Set(outcomes(days).map(\.kwh)) == [11, 7_216])
    }

    @Test(arguments: [(";", "2,500", "3,500"), (",", "2.500", "3.500"), (",", #""2,500""#, #""3,500""#)])
    func `watt-hours with three digits after their mark may be thousands`(separator: String, even: String, odd: String)
    {
        let text = hours("Consumption (Wh)", separator: separator) { $0 % 2 == 0 ? even : odd }
        #expect(outcomes(text).map { ($0.kwh * 1_000).rounded() }.sorted() == [144, 144_000])
    }

    @Test func `a negative value far beyond all others is no export`() throws {
        func file(_ lowest: String) -> String {
            hours("Consumption (kWh)") { $0 == 9 ? lowest : $0 == 12 ? "-0.5" : "\($0 % 3).5" }
        }
        for code in ["-9999", "-999.9"] {
            let refusal = #expect(throws: MeterFileRefusal.self) { try MeterFiles.read(file(code)) }
            #expect(refusal?.reason.hasPrefix("line 11: \(code)") == true)
        }
        #expect(try MeterFiles.read(file("-40")).summary.floors[0].exportedKwh == 40.5)
    }

    @Test func `a column that is named without a unit is refused`() {
        let text = twoHomes((0..<48).map { [400 + $0 % 2 * 200, $0 % 5] }) { "\($0)" }
        #expect(MeterFiles.refusal(text, ["usage": "Cottage"]).contains("--unit Wh (about 24.0 kWh)"))
    }

    /// Three rows a minute for an hour.
    private func withoutSeconds(_ header: String, _ cells: (Int) -> String) -> String {
        "Timestamp,\(header)\n" + (0..<180).map { "11/18/2025 09:\($0 / 30)\($0 / 3 % 10),\(cells($0))\n" }.joined()
    }

    @Test func `a register whose times have lost their seconds is imported`() throws {
        let text = withoutSeconds("Power (W),Energy (kWh),Status") {
            $0 < 162 ? "2000,\(Double($0) / 90),ON" : "0,1.8,OFF"
        }
        #expect(abs(try MeterFiles.read(text).summary.floors[0].kwh - 1.8) < 0.03)
    }

    @Test func `only a label that separates the rows is offered`() {
        func cells(_ row: Int) -> String {
            "\(Double(row % 3 * 5_000 + 100 + row / 3) / 100),\(row < 100 ? "ON" : "OFF")"
        }
        #expect(outcomes(withoutSeconds("Energy (kWh),Status", cells)).isEmpty)
        let ends = outcomes(
            withoutSeconds("Energy (kWh),Status,Colour") { cells($0) + [",red", ",green", ",blue"][$0 % 3] })
        #expect(ends.count == 3 && ends.allSatisfy { abs($0.kwh - 0.59) < 0.001 }, "\(ends)")
    }

    @Test(arguments: 0..<UInt64(12)) func `half swapped dates are refused, and sound ones in any order are not`(
        seed: UInt64
    ) {
        var random = SplitMix64(seed: seed)
        let first = 19_723 + Int64.random(in: 0..<300, using: &random)
        let dates = (first..<first + Int64.random(in: 30...60, using: &random)).map { CivilTime.date(day: $0) }
        let forms: [(_ month: Int, _ day: Int) -> String] = [
            { "\($0)/\($1)/2024" }, { "\($1).\($0).2024" }, { "2024-\($0)-\($1)" },
        ]
        let written = forms[Int(seed % 3)]
        let sound = dates.map { written($0.month, $0.day) }
        let swapped = dates.map { $0.day <= 12 ? written($0.day, $0.month) : written($0.month, $0.day) }
        for cells in [swapped, swapped.reversed()] { #expect(verdict(cells).contains("seem swapped")) }
        for cells in [sound, sound.reversed(), sound.sorted(), sound.shuffled(using: &random)] {
            #expect(verdict(cells).hasPrefix("read as"))
        }
    }

    @Test func `monthly values are not taken for swapped days`() {
        #expect(!verdict((1...12).map { "\($0)/1/2024" } + ["12/31/2024"]).contains("seem swapped"))
    }

    private func verdict(_ dates: [String]) -> String {
        MeterFiles.refusal("Date,Usage (kWh)\n" + dates.map { "\($0) 00:00,5.1\n\($0) 12:00,8.6\n" }.joined())
    }
}
