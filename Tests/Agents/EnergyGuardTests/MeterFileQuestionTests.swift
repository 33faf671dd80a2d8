import EnergyGuardRules
import Foundation
import Tables
import Testing
import Wire

@testable import EnergyGuard

/// No unit, column, start or end, or zone is guessed without a question.
struct MeterFileQuestionTests {
    /// Three whole days that state their unit.
    private struct Sample {
        var header: String
        var rows: [(time: String, cells: String)]
        let rowsPerDay: Int
        var random: SplitMix64

        init(seed: UInt64) {
            var random = SplitMix64(seed: seed)
            let minutes = [5, 15, 30, 60][Int(seed % 4)]
            let first = Int(seed / 4 % 2)
            header = ["Usage (kWh)", "Energy (Wh)", "Load (kW)", "Import (kWh)", "Value (kWh)"][Int(seed % 5)]
            rowsPerDay = 1_440 / minutes
            rows = (first..<first + 3 * rowsPerDay).map { row in
                let time = EnergyTime.text(1_750_032_000_000 + Int64(row * minutes) * 60_000).prefix(16)
                return (time.replacing("T", with: " ") + "", "\(Int.random(in: 1...9, using: &random)).25")
            }
            self.random = random
        }

        var text: String { "Time,\(header)\n" + rows.map { "\($0.time),\($0.cells)\n" }.joined() }
    }

    /// The energy up to each reading from the one before; nil if the import refuses.
    private func energies(_ text: String) throws -> [Int64: Double]? {
        guard let file = try? MeterFiles.read(text) else { return nil }
        let readings = try file.allReadings()
        return Dictionary(
            uniqueKeysWithValues: zip(readings, readings.dropFirst()).map {
                ($1.timestampMs, ($1.kwh ?? 0) - ($0.kwh ?? 0))
            })
    }

    /// Returns whether the changed file was read without a question.
    @discardableResult
    private func expectSameOrQuestion(seed: UInt64, _ change: (inout Sample) -> Void) throws -> Bool {
        var sample = Sample(seed: seed)
        let whole = try #require(
            try energies(sample.text), "seed \(seed): a file that states everything gets no question")
        change(&sample)
        guard let rest = try energies(sample.text) else { return false }
        #expect(
            rest.allSatisfy { abs($1 - (whole[$0] ?? .infinity)) < 1e-3 }, "seed \(seed): \(sample.text.prefix(120))")
        return true
    }

    @Test func `removing rows at the edges changes no other value without a question`() throws {
        for seed in UInt64(0)..<80 {
            try expectSameOrQuestion(seed: seed) { sample in
                let counts = [
                    0, 1, 2, sample.rowsPerDay / 24, sample.rowsPerDay / 6, sample.rowsPerDay - 1, sample.rowsPerDay,
                ]
                let (front, back) = (
                    counts.randomElement(using: &sample.random), counts.randomElement(using: &sample.random)
                )
                // Whole days that are one row late or early are exactly the file of the other convention.
                guard let front, let back, Set([front, back]) != [1, sample.rowsPerDay - 1] else { return }
                sample.rows = Array(sample.rows.dropFirst(front).dropLast(back))
            }
        }
    }

    @Test func `an unknown word for the unit changes no value without a question`() throws {
        for seed in UInt64(0)..<40 {
            try expectSameOrQuestion(seed: seed) { sample in
                let word = ["kWatts", "units", "Wstd", "кВт·ч"].randomElement(using: &sample.random) ?? ""
                sample.header = sample.header.replacing(/\(\w+\)/, with: "(\(word))")
            }
        }
    }

    @Test func `a further column changes no value without a question`() throws {
        let headers = [
            "From grid (kWh)", "Total consumption (kWh)", "Heating (kWh)", "Main load (kW)", "Import", "Temperature",
            "Cost", "Row",
        ]
        let unasked = try (UInt64(0)..<80).count { seed in
            try expectSameOrQuestion(seed: seed) { sample in
                sample.header += "," + headers[Int(seed / 10)]
                for index in sample.rows.indices {
                    let isEmpty = seed % 3 == 0 && index > sample.rowsPerDay
                    sample.rows[index].cells += isEmpty ? "," : ",\(Int.random(in: 10...20, using: &sample.random)).5"
                }
            }
        }
        #expect(unasked >= 20, "a column that cannot be the consumption gets no question")
    }

    @Test(arguments: [("charger", "--unit kW", 222.52), ("community", "--usage 'Consumption (kWh)'", 322.35)])
    func `a refusal shows the total of each answer`(name: String, flag: String, right: Double) throws {
        let (source, options) = (try file(name), try MeterFiles.options([:]))
        let refusal = try #require(throws: MeterFileRefusal.self) {
            try MeterFile(source, options: options, nowMs: MeterFiles.nowMs)
        }
        #expect(refusal.choices.contains { $0.flag == flag })
        for choice in refusal.choices {
            let answered = try MeterFile(source, options: options.taking(choice), nowMs: MeterFiles.nowMs).summary
            #expect(choice.meaning == "about \(answered.floors[0].kwh) kWh", "\(choice)")
            if choice.flag == flag { #expect(abs(answered.floors[0].kwh - right) < 0.01) }
        }
    }

    @Test func `one midnight does not prove that times are ends`() {
        let refusal = #expect(throws: MeterFileRefusal.self) {
            try MeterFile(file("late-start"), options: MeterFiles.options([:]), nowMs: MeterFiles.nowMs)
        }
        #expect(
            refusal?.choices.map(\.description) == [
                "--stamps start (the first interval begins on 2025-06-16 at 20:00, about 234.16 kWh)",
                "--stamps end (the first interval begins on 2025-06-16 at 19:00, about 234.16 kWh)",
            ])
    }

    @Test(arguments: [("2026-11-16 0$:00", true), ("2026-11-16T0$:00:00+01:00", false), ("2026-11-1$", false)])
    func `only local times need a zone`(time: String, asks: Bool) throws {
        let text =
            "Start,Usage (kWh)\n" + (0..<8).map { "\(time.replacing("$", with: "\($0)")),\($0 % 2).5\n" }.joined()
        for isAssumed in [false, true] {
            let options = try MeterFileOptions(zone: isAssumed ? nil : .utc) { $0 == "floor" ? "1" : nil }
            var asked: [String] = []
            do throws(MeterFileRefusal) {
                _ = try MeterFile(ByteSource(Array(text.utf8)), options: options, nowMs: MeterFiles.nowMs)
            } catch {
                asked = [error.choices.first?.option ?? error.reason]
            }
            #expect(asked == (asks && isAssumed ? ["time-zone"] : []))
        }
    }

    @Test func `naming a column answers no other question`() {
        let days = "Date,kWh\n" + (2...9).map { "03/0\($0)/2025,2\($0 % 3).5\n" }.joined()
        #expect(MeterFiles.offers(days, ["time": "Date", "usage": "kWh"]) == ["--day-first", "--month-first"])
        let marks = "Start|Usage (kWh)\n" + (0..<24).map { "2025-03-02 \($0):00|\(1 + $0 % 3).250\n" }.joined()
        #expect(MeterFiles.offers(marks, ["usage": "Usage (kWh)"]) == ["--decimal point", "--decimal comma"])
    }

    @Test func `a power that contradicts its register is refused until flags state both units`() throws {
        let text =
            "Time,Energy (kWh),Power (kW)\n"
            + (0...24).map { "2025-03-02T\($0):00Z,\(50_000 + 4_000 * $0),4\n" }.joined()
        #expect(MeterFiles.refusal(text).contains("--energy 'Energy (kWh):Wh' (about 96.0 kWh)"))
        #expect(
            try MeterFiles.read(text, ["energy": "Energy (kWh):kWh", "power": "Power (kW):kW"]).summary.kwh == 96_000)
    }

    @Test(arguments: ["Consumption (kWh)", "kWh", "Export (kWh)"], [5, 31, 90])
    func `rising days are not taken for a register`(header: String, days: Int) throws {
        let values = (0..<days).map { 18 + 0.75 * Double($0) }
        let text =
            "Date,\(header)\n"
            + values.enumerated().map {
                "\(EnergyTime.text(1_735_689_600_000 + Int64($0) * 86_400_000).prefix(10)),\($1)\n"
            }.joined()
        let unflagged = try? MeterFiles.read(text).summary.kwh
        #expect(unflagged == values.reduce(0, +) || MeterFiles.refusal(text).contains("may be a register"))
        let floor = try MeterFiles.read(text, header.hasPrefix("Export") ? ["stamps": "start"] : ["usage": header])
            .summary.floors[0]
        #expect(floor.exportedKwh ?? floor.kwh == values.reduce(0, +))
    }

    @Test(arguments: [
        ("Meter reading (kWh)", 8, 10, ""), ("Energy (kWh)", 8, 9_000, ""), ("Energy (kWh)", 24, 10, ""),
        ("Energy (kWh),Power (kW)", 15, 10, ",2"),
    ])
    func `a register that its header, its size, its length or a power proves needs no flag`(
        header: String, hours: Int, first: Int, more: String
    ) throws {
        let text = "Time,\(header)\n" + (0...hours).map { "2025-03-02T\($0):00Z,\(first + 2 * $0)\(more)\n" }.joined()
        #expect(try MeterFiles.read(text).summary.kwh == Double(2 * hours))
    }

    @Test(arguments: [[:], ["time": "When"]])
    func `dates in rows of their own are named as the cause`(flags: [String: String]) {
        let days = (13...15).map { day in
            "\(day)/03/2025;\n" + (0..<24).map { "\($0):30:00;\(400 + $0 % 5)\n" }.joined()
        }
        let text = "When;Power (W)\n" + days.joined()
        #expect(MeterFiles.refusal(text, flags).contains("has only a date") && MeterFiles.offers(text, flags).isEmpty)
    }

    private func file(_ name: String) throws -> ByteSource {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
        return try ByteSource(path: folder.appending(path: "../MeterFiles/doubtful/\(name).csv").path)
    }
}
