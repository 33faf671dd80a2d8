import EnergyGuardRules
import Foundation
import RealData
import Testing
import Wire

@testable import EnergyGuard

/// A meter that is read every quarter of an hour, with one fault at a random time.
struct FaultyMeter {
    enum Fault: CaseIterable {
        case none, drops, delays, freezes, showsZero, spikes, resets, rollsOver, isReplaced
    }

    /// 2026-02-02T00:00:00Z.
    static let startMs: Int64 = 1_769_990_400_000

    /// The true energy of each quarter.
    let loadKwh: [Double]
    private(set) var readings: [Reading] = []

    init(loadKwh: [Double], fault: Fault, hasPower: Bool, random: inout SplitMix64) {
        self.loadKwh = loadKwh
        let used = loadKwh.reduce(into: [0.0]) { $0.append($0[$0.count - 1] + $1) }
        let first = Int.random(in: 4..<loadKwh.count - 4, using: &random)
        let faulty = first..<first + Int.random(in: 1...(Bool.random(using: &random) ? 4 : 60), using: &random)
        let origin = used[loadKwh.count] * .random(in: 5...100, using: &random)
        let other =
            origin
            * (Bool.random(using: &random)
                ? .random(in: 0...0.9, using: &random) : .random(in: 1.1...9, using: &random))
        let atFault = used[first] - loadKwh[first - 1] * .random(in: 0.01...1, using: &random)
        let end = pow(10, max(3, log10(origin).rounded(.up)))
        for (index, kwh) in used.enumerated() where fault != .drops || !faulty.contains(index) {
            let shown: Double =
                switch fault {
                case .delays where faulty.contains(index): origin + used[first - 1]
                case .freezes where index >= first:
                    origin + used[first - 1] + kwh - used[min(index, faulty.upperBound - 1)]
                case .showsZero where faulty.contains(index): 0
                case .spikes where index == first: 3 * origin
                case .resets where index >= first: kwh - atFault
                case .rollsOver: (end - atFault + kwh).truncatingRemainder(dividingBy: end)
                case .isReplaced where index >= first: other + kwh - atFault
                default: origin + kwh
                }
            let kw = 4 * loadKwh[min(index, loadKwh.count - 1)] * .random(in: 0.9...1.1, using: &random)
            readings.append(
                Reading(
                    piano: 1, kwh: (shown * 1e6).rounded() / 1e6, kw: hasPower ? (kw * 1e3).rounded() / 1e3 : nil,
                    timestampMs: Self.time(index)))
        }
    }

    static func time(_ quarter: Int) -> Int64 { startMs + Int64(quarter) * QuarterEnergy.lengthMs }

    static func live(_ readings: [Reading], corrections: [MeterCorrection] = []) -> MeterQuarters {
        let samples = readings.reduce(into: MeterSamples()) { $0.insert($1, atMs: $1.timestampMs) }
        return MeterSources(live: samples, corrections: MeterCorrections(corrections)).quarters(
            in: startMs..<time(9_600))
    }

    /// The quarters of a file within one month, as its import stores them now or did without recording gaps.
    static func imported(_ text: String, _ flags: [String: String] = [:], recordsGaps: Bool = true) throws
        -> MeterQuarters
    {
        let read = try MeterFiles.read(text, flags)
        var builder = ImportMonthBuilder(ImportFile(read, name: ""), importID: "", revision: "")
        for reading in try read.allReadings() { builder.add(reading) }
        builder.close()
        let month = builder.takeClosed()[0].month
        let file = MeterSources.File(
            month.samples, isSummed: read.summary.floors[0].isSummed, gaps: recordsGaps ? month.gaps : nil)
        return MeterSources(live: MeterSamples(), files: [file]).quarters(in: startMs..<time(9_600))
    }

    static func report(_ meter: MeterQuarters, _ quarters: Range<Int>) -> BuildingReport.Row {
        let range = ReportRange(
            fromMs: time(quarters.lowerBound), toMs: time(quarters.upperBound), nowMs: MeterFiles.nowMs, zone: .utc)
        var report = BuildingReport(range: range, tariffs: nil, supply: .site, periods: [], periodsDepth: 0)
        return report.add(MeterTree().walk(from: .meter(1), floors: [1])[0], quarters: meter)
    }
}

/// Every report is right within 0.5 %, or is not complete. `STORMO_METER_SEEDS` sets the number of meters for each fault and load.
@Suite struct FaultyMeterTests {
    private static let seeds = ProcessInfo.processInfo.environment["STORMO_METER_SEEDS"].flatMap { UInt64($0) } ?? 6
    private static let quarters = 3 * 96

    @Test func `a plant with shifts`() throws {
        var random = SplitMix64(seed: 1)
        try check(
            (0..<960).map { ((32..<68).contains($0 % 96) ? 15 : 1) * Double.random(in: 0.7...1.3, using: &random) })
    }

    @Test(
        .enabled(
            if: ["steel-plant", "household-power", "combed-floors"].allSatisfy(RealData.has),
            Comment(rawValue: RealData.hint)),
        arguments: [
            ("steel-plant/steel_2018H1.csv.gz", 1, 1), ("household-power/household_power_2006-12.csv.gz", 2, 15),
            ("combed-floors/academic_floor1.csv.gz", 1, 30),
        ])
    func `real loads`(path: String, column: Int, rowsPerQuarter: Int) throws {
        let values = try RealData.text(path).utf8.prefix(600_000).split(separator: 10).dropLast().compactMap { line in
            Double(String(decoding: line.split(maxSplits: column + 1) { $0 == 44 || $0 == 59 }[column], as: UTF8.self))
        }
        try check(
            stride(from: 0, to: values.count - rowsPerQuarter, by: rowsPerQuarter).map {
                values[$0..<$0 + rowsPerQuarter].reduce(0, +)
            })
    }

    private func check(_ shape: [Double]) throws {
        for seed in 0..<Self.seeds {
            var random = SplitMix64(seed: seed)
            for fault in FaultyMeter.Fault.allCases {
                let part = shape[Int.random(in: 0...shape.count - Self.quarters, using: &random)...].prefix(
                    Self.quarters)
                let scale = [0.2, 8, 2_000][Int(seed % 3)] / 4 * Double(part.count) / part.reduce(0, +)
                let meter = FaultyMeter(
                    loadKwh: part.map { $0 * scale }, fault: fault, hasPower: seed % 2 == 0, random: &random)
                let live = FaultyMeter.live(meter.readings)
                checkReports(of: meter, live, isUndisturbed: fault == .none, "\(fault), seed \(seed)")
                guard seed < 2 else { continue }
                let rows = meter.readings.map { "\($0.timestampMs),\($0.kwh ?? 0),\($0.kw ?? 0)\n" }
                let flags = ["time": "time", "energy": "e:kWh", "power": seed == 0 ? "p:kW" : "none"]
                let agrees = try FaultyMeter.imported("time,e,p\n" + rows.joined(), flags) == live
                #expect(agrees, "\(fault), seed \(seed)")
            }
        }
    }

    private func checkReports(of meter: FaultyMeter, _ quarters: MeterQuarters, isUndisturbed: Bool, _ name: Comment) {
        for range in [0..<Self.quarters, 0..<96, 96..<192, 192..<288] {
            let figures = FaultyMeter.report(quarters, range).current
            let error = (figures.total.kwh ?? 0) / meter.loadKwh[range].reduce(0, +) - 1
            let peakError = (figures.peak?.kw ?? 0) / 4 / (meter.loadKwh[range].max() ?? 0) - 1
            #expect(abs(error) <= 0.005 || !figures.total.isComplete, name)
            #expect(peakError <= 0.005 && (peakError >= -0.005 || figures.peak?.isComplete != true), name)
            #expect(!isUndisturbed || figures.total.isComplete && figures.peak?.isComplete == true, name)
        }
    }
}
