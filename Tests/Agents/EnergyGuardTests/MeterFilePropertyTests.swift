import Testing
import Wire

@testable import EnergyGuard

/// Files with known totals. A result is right, or it names its doubt and offers a flag that makes it right.
struct MeterFilePropertyTests {
    /// Three days of hours in Vienna, of which the second has 25.
    private struct Sample {
        private static let headers = [
            "Usage (kWh)", "Verbrauch kWh", "Hourly Total", "Value", "kWh", "Import", "Zone A7",
        ]

        let text: String
        let header: String
        let kwh: Double
        /// A register does not show the energy of one row.
        let toleranceKwh: Double

        init(seed: UInt64) {
            var random = SplitMix64(seed: seed)
            func pick<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &random)] }
            var hours = (24...26).flatMap { day in (0..<24).map { (day: day, hour: $0) } }
            hours.insert((25, 2), at: pick([27, 48]))
            let wh = hours.map { _ in Int.random(in: 200...3_000, using: &random) }
            func cells(_ wh: [Int]) -> [String] { wh.map { "\(Double($0) / 1_000)" } }
            func sums(_ counts: (_ row: Int, _ other: Int) -> Bool) -> [String] {
                cells(wh.indices.map { row in wh.indices.filter { counts(row, $0) }.reduce(0) { $0 + wh[$1] } })
            }
            header = pick(Self.headers)
            let others: [(String, [String])] = [
                (
                    pick(["Daily Total", "Total (kWh)", "Day consumption kWh", "Amount"]),
                    sums { hours[$0].day == hours[$1].day }
                ),
                (pick(["Running total", "Cumulative kWh", "Sum"]), sums { $1 <= $0 }),
                (pick(["Temperature", "Cost", "X1"]), wh.map { _ in "\(pick(Array(5...25))).5" }),
                (pick(["Row", "Nr"]), wh.indices.map { "\($0 + 1)" }),
                (
                    pick(["Remark", "Kommentar", "Info"]),
                    wh.map { _ in pick(["", "", "", "holiday", "water leak", "PV cleaned"]) }
                ),
            ]
            let times = hours.map { "2026-10-\($0.day) \($0.hour):00" }
            let added = others.filter { _ in pick([true, false]) }
            let columns = ([("Start", times), (header, cells(wh)), ("Unit", wh.map { _ in "kWh" })] + added).shuffled(
                using: &random)
            let rows = [columns.map(\.0)] + wh.indices.map { row in columns.map { $0.1[row] } }
            text = rows.map { $0.joined(separator: ",") + "\n" }.joined()
            (kwh, toleranceKwh) = (Double(wh.reduce(0, +)) / 1_000, Double(wh[0]) / 1_000 + 0.002)
        }
    }

    private let zone = ["time-zone": "Europe/Vienna"]

    @Test func `a total is right, or a doubt and the right flag are named`() throws {
        var atOnce = 0
        for seed in UInt64(0)..<32 {
            let sample = Sample(seed: seed)
            func isRight(_ flags: [String: String]) -> Bool {
                let summary = try? MeterFiles.read(sample.text, zone.merging(flags) { $1 }).summary
                return summary.map { abs($0.floors[0].kwh - sample.kwh) <= sample.toleranceKwh } ?? false
            }
            let context: Comment = "seed \(seed): \(sample.text.prefix(200))"
            #expect(isRight(["usage": sample.header]), context)
            if isRight([:]) {
                atOnce += 1
                continue
            }
            let choices: [MeterFileRefusal.Choice]
            do throws(MeterFileRefusal) {
                let summary = try MeterFiles.read(sample.text, zone).summary
                choices = summary.unused.filter { summary.warnings.joined().contains($0.value.cited) }
            } catch { choices = error.choices }
            #expect(choices.contains { isRight([$0.option: $0.value]) }, context)
        }
        #expect(atOnce >= 4, "refusing every file would satisfy the rest")
    }

    private func hours(_ header: String, count: Int = 48, _ cells: (Int) -> String) -> String {
        "Start,\(header)\n" + (0..<count).map { "2026-11-\(16 + $0 / 24) \($0 % 24):00,\(cells($0))\n" }.joined()
    }

    @Test func `every unused column is listed with its total`() throws {
        let summary = try MeterFiles.read(hours("Usage kWh,Temperature,Row") { "\($0 % 2).5,\($0 % 3),\($0)" }).summary
        #expect(
            summary.unused == [.init(.usage, "Temperature", "sums to 48.0"), .init(.energy, "Row", "moves by 47.0")])
        #expect(summary.warnings.isEmpty && summary.understood.joined().contains("\"Temperature\" (sums to 48.0)"))
    }

    @Test func `rows that contradict each other are skipped if they are few`() throws {
        let text = hours("Usage kWh") { "\($0 % 2).5" }
        let summary = try MeterFiles.read(text + "2026-11-16 5:00,9.25\n").summary
        #expect(
            summary.floors[0].kwh == 46.5 && summary.skipped == 2
                && summary.missing[1]?.drawn.map(\.count) == [3_600_000])
        #expect(summary.warnings.joined().contains("lines 7 and 50"))
        let many = text + (0..<20).map { "2026-11-16 \($0):00,9.25\n" }.joined()
        #expect(MeterFiles.refusal(many).contains("20 such times"))
        let most = text + (0..<40).map { "2026-11-\(16 + $0 / 24) \($0 % 24):00,9.25\n" }.joined()
        #expect(MeterFiles.refusal(most).contains("--same-time add (about 418.0 kWh)"))
    }

    @Test func `labels still split rows whose times do not repeat`() throws {
        let text = hours("kWh,Kind") { "\($0 % 2).5,\($0 < 24 ? "Import" : "Export")" }
        #expect(try MeterFiles.read(text, ["usage": "kWh"]).summary.floors[0].kwh == 24)
    }

    @Test func `a state holds in Home Assistant's history, and is an estimate from an unknown source`() throws {
        let rows = [(0, "00:00:00"), (2_000, "00:00:07"), (0, "01:00:07"), (0, "01:03:00"), (0, "01:03:31")]
        let text = rows.map { "sensor.heater_power,\($0),2026-11-16T\($1)Z\n" }.joined()
        let held = try MeterFiles.read("entity_id,state,last_changed\n" + text, ["unit": "W"]).summary
        #expect(held.floors[0].kwh == 2 && !held.isEstimated)
        let unknown = try MeterFiles.read("sensor,value,time\n" + text, ["unit": "W"])
        #expect(
            unknown.summary.warnings.joined().contains("it is 2.0 kWh") && ImportFile(unknown, name: "a").isEstimated)
    }
}
