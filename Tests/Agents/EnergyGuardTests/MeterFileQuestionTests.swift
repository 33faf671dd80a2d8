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

    /// The energy up to each reading from the one before; nil if the import asks or refuses.
    private func energies(_ text: String) throws -> [Int64: Double]? {
        guard let file = try? MeterFiles.read(text), file.summary.questions.isEmpty else { return nil }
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

    @Test(arguments: [
        ("charger", 890.07, "--unit kW", 222.52), ("community", 99.39, "--usage 'Consumption (kWh)'", 322.35),
    ])
    func `a script keeps its total, and each answer shows its own`(
        name: String, guessed: Double, flag: String, right: Double
    ) throws {
        let (source, options) = (try file(name), try MeterFiles.options([:]))
        let summary = try MeterFile(source, options: options, nowMs: MeterFiles.nowMs, isPreview: true).summary
        #expect(abs(summary.floors[0].kwh - guessed) < 0.01 && summary.warnings[0].contains(flag))
        for choice in try #require(summary.questions.first).choices {
            let answered = try MeterFile(source, options: options.taking(choice), nowMs: MeterFiles.nowMs).summary
            #expect(answered.questions.isEmpty && choice.meaning == "about \(answered.floors[0].kwh) kWh", "\(choice)")
            if choice.flag == flag { #expect(abs(answered.floors[0].kwh - right) < 0.01) }
        }
    }

    @Test func `one midnight does not prove that times are ends`() throws {
        let summary = try MeterFile(file("late-start"), options: MeterFiles.options([:]), nowMs: MeterFiles.nowMs)
            .summary
        #expect(
            summary.questions.flatMap(\.choices).map(\.description) == [
                "--stamps start (the first interval begins on 2025-06-16 at 20:00)",
                "--stamps end (the first interval begins on 2025-06-16 at 19:00)",
            ])
        #expect(abs(summary.floors[0].days[0].kwh - 32.77) < 0.01)
    }

    @Test(arguments: [("2026-11-16 0$:00", true), ("2026-11-16T0$:00:00+01:00", false), ("2026-11-1$", false)])
    func `only local times need a zone`(time: String, asks: Bool) throws {
        let text =
            "Start,Usage (kWh)\n" + (0..<8).map { "\(time.replacing("$", with: "\($0)")),\($0 % 2).5\n" }.joined()
        for isAssumed in [false, true] {
            let options = try MeterFileOptions(isZoneAssumed: isAssumed) { $0 == "floor" ? "1" : nil }
            let summary = try MeterFile(ByteSource(Array(text.utf8)), options: options, nowMs: MeterFiles.nowMs).summary
            #expect(summary.questions.map(\.choices[0].option) == (asks && isAssumed ? ["time-zone"] : []))
        }
    }

    private func file(_ name: String) throws -> ByteSource {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
        return try ByteSource(path: folder.appending(path: "../MeterFiles/doubtful/\(name).csv").path)
    }
}
