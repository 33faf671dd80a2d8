import Foundation
import Tables
import Testing

@testable import EnergyGuard

/// Every choice that an import offers leads to an import, and shows the total that it gives.
struct MeterFileChoiceTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../MeterFiles")

    /// A way in which a table differs from its sample.
    enum Variant: CaseIterable {
        case none, savedOnWindows, withoutUnits, someRowsTwice

        func applied(to lines: [String]) -> String {
            switch self {
            case .none: return lines.joined(separator: "\n") + "\n"
            case .savedOnWindows: return "\u{FEFF}" + lines.joined(separator: "\r\n") + "\r\n\r\n"
            case .withoutUnits:
                return Self.none.applied(to: lines.map { $0.replacing(/[ (\[]*\b[kM]?Wh?\b[)\]]?/, with: "") })
            case .someRowsTwice:
                let changed = lines.suffix(lines.count / 6).map { line in
                    line.replacing(/([;,"]\d+[.,]\d*)(\d)(?![\d.:\/-])/) { "\($0.1)\($0.2 == "7" ? 3 : 7)" }
                }
                return Self.none.applied(to: lines + changed)
            }
        }
    }

    private func summary(_ bytes: [UInt8], _ options: MeterFileOptions) throws(MeterFileRefusal) -> MeterFileSummary {
        try MeterFile(ByteSource(bytes), options: options, nowMs: MeterFiles.nowMs).summary
    }

    /// Takes every choice of the first refusal, and the first of each later one. Returns how many it took.
    private func follow(
        _ bytes: [UInt8], _ options: MeterFileOptions, after taken: [MeterFileRefusal.Choice] = [], _ name: String
    )
        throws -> Int
    {
        var choices: [MeterFileRefusal.Choice]
        do throws(MeterFileRefusal) {
            let found = try summary(bytes, options)
            if let shown = taken.last?.meaning.firstMatch(of: /about (\S+) kWh/).flatMap({ Double($0.1) }) {
                #expect(abs(shown - found.kwh) <= 0.001 + found.kwh / 10_000, "\(name): \(taken) gives \(found.kwh)")
            }
            choices = []
        } catch {
            #expect(!error.choices.isEmpty, "\(name): \(taken) leads nowhere: \(error)")
            choices = error.choices
        }
        guard taken.count < 6 else {
            Issue.record("\(name): \(taken) never ends")
            return 0
        }
        return try choices.prefix(taken.isEmpty ? .max : 1).reduce(0) {
            try $0 + 1 + follow(bytes, options.taking($1), after: taken + [$1], name)
        }
    }

    @Test(arguments: Variant.allCases) func `every choice ends in an import with its total`(variant: Variant) throws {
        var followed = 0
        for path in try FileManager.default.subpathsOfDirectory(atPath: Self.root.path).sorted()
        where path.contains("/") && !path.hasSuffix("expected.json") {
            var bytes = Array(try Data(contentsOf: Self.root.appending(path: path)))
            if variant != .none {
                // The rows of these two formats are no table.
                guard path.hasSuffix(".csv"), !path.contains("nem12"), !path.contains("ha-energy"),
                    let text = String(validating: bytes, as: UTF8.self)
                else { continue }
                let lines = text.trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline).map(String.init)
                bytes = Array(variant.applied(to: lines).utf8)
            }
            followed += try follow(bytes, MeterFiles.options(["time-zone": "Europe/Rome"]), path)
        }
        #expect(followed >= 40)
    }

    private func doubtful(_ name: String, _ flags: [String: String]) throws -> MeterFileSummary {
        try summary(
            Array(Data(contentsOf: Self.root.appending(path: "doubtful/\(name).csv"))), MeterFiles.options(flags))
    }

    private func offers(_ name: String, _ flags: [String: String]) -> [String]? {
        #expect(throws: MeterFileRefusal.self) { try doubtful(name, flags) }?.choices.map(\.flag)
    }

    @Test func `a day that comes twice gets a question, and the other days are read`() throws {
        let flags = ["time-zone": "Europe/Rome", "unit": "kWh"]
        let (asked, added) = (
            try doubtful("october", flags.merging(["same-time": "skip"]) { $1 }),
            try doubtful("october", flags.merging(["same-time": "add"]) { $1 })
        )
        #expect(offers("october", flags) == ["--same-time add", "--same-time skip"])
        #expect(asked.skipped == 2 && added.skipped == 0)
        let differing = zip(asked.floors[0].days, added.floors[0].days).filter { $0.kwh != $1.kwh }.map(\.1.date)
        #expect(differing == ["2025-10-26"])
        let text = try String(contentsOf: Self.root.appending(path: "doubtful/october.csv"), encoding: .utf8)
        let cells = text.split(whereSeparator: \.isNewline).dropFirst().flatMap { $0.split(separator: ";").dropFirst() }
        let sum = cells.compactMap { Double($0.replacing("\"", with: "").replacing(",", with: ".")) }.reduce(0, +)
        #expect(abs(added.kwh - sum) < 0.001)
    }

    /// The hours 1 to 24 stand for a file that ends each day with 00:00 of the same date.
    @Test(arguments: [0...23, 1...24]) func `a day that follows itself stays on its date`(hours: ClosedRange<Int>)
        throws
    {
        func text(factors: [Int]) -> String {
            let rows = zip([14, 15, 15, 16], factors).flatMap { day, factor in
                hours.map { "2025-01-\(day) \($0 % 24):00,\(factor * (1 + ($0 + day) % 2))\n" }
            }
            return "Time,Usage (kWh)\n" + rows.joined()
        }
        let repeated = try MeterFiles.read(text(factors: [1, 1, 1, 2])).summary
        #expect(repeated.floors[0].days.map(\.kwh) == [36, 36, 72] && repeated.skipped == 0)
        let added = try MeterFiles.read(text(factors: [1, 1, 3, 2]), ["same-time": "add"]).summary
        #expect(added.floors[0].days.map(\.kwh) == [36, 144, 72])
    }

    @Test func `a register cannot be added, and loses no energy with the times that are left out`() throws {
        let rows = (0..<48).map { "2026-11-\(16 + $0 / 24) \($0 % 24):00,\(5_000 + 2 * $0)" }
        let text =
            "Time,Meter reading (kWh)\n" + (rows + rows[10..<22].map { $0 + ".5" }).joined(separator: "\n") + "\n"
        #expect(MeterFiles.refusal(text).hasSuffix("give --same-time skip (about 94.0 kWh)"))
        #expect(MeterFiles.refusal(text, ["same-time": "add"]).contains("only intervals can be added"))
    }

    @Test func `samples that hold for different times are offered with their real total`() throws {
        let refusal = #expect(throws: MeterFileRefusal.self) { try doubtful("washer", [:]) }
        #expect(refusal?.description.contains("--unit W (about 1.103 kWh)") == true)
    }

    @Test func `a day of 25 hours in a zone without one asks for the file's zone`() throws {
        let text = try String(contentsOf: Self.root.appending(path: "layouts/it-day-rows-autumn.csv"), encoding: .utf8)
        #expect(MeterFiles.refusal(text).hasSuffix("give --time-zone"))
    }

    @Test func `whole days beside an unused register do not prove that times are starts`() throws {
        #expect(
            offers("register-and-usage", ["time-zone": "Europe/Vienna", "unit": "kWh"]) == [
                "--stamps start", "--stamps end",
            ])
    }

    @Test func `dates with spaces are read`() throws {
        let rows = (0..<48).map { "\(12 + $0 / 24) 01 2021;\($0 % 24):00;\(1 + $0 % 2),5\n" }
        let days = try MeterFiles.read("Date;Time;Usage (kWh)\n" + rows.joined()).summary.floors[0].days
        #expect(days.map(\.date) == ["2021-01-12", "2021-01-13"] && days.map(\.kwh) == [48, 48])
    }
}
