import EnergyGuardRules
import Foundation
import JSON
import Testing
import Wire

@testable import EnergyGuard

/// What `stormo energy score` detects, and how it selects settings.
@Suite struct DetectionScoreTests {
    private func series(_ readings: [Reading], scale: Double = 1) throws -> LabelledSeries {
        let lines = readings.map { reading in
            let time = EnergyTime.text(reading.timestampMs).prefix(19).replacingOccurrences(of: "T", with: " ")
            return "\(time),\((reading.kw ?? 0) * scale)\n"
        }
        return try LabelledSeries(name: "a/b", bytes: Array("timestamp,value\n\(lines.joined())".utf8), windows: .null)
    }

    /// An office with a spike in its first week, a night at work, an idle day, a stuck meter, a gap, a repeated line and a level shift.
    private func troubledOffice(everyMinutes: Int) -> [Reading] {
        var readings = LiveFloor.office(days: 0..<27, everyMinutes: everyMinutes) { day, kw in
            switch day {
            case 9.5..<9.55: kw * 2.5
            case 15.1..<15.2: kw + 4.5
            case 17..<18: kw > 3 ? kw / 6 : kw
            case 19..<20: 1
            case 24...: kw * 1.4
            default: kw
            }
        }
        readings.removeAll { (22.3..<22.6).contains(Double($0.timestampMs - LiveFloor.monday) / 86_400_000) }
        readings.insert(readings[300], at: 300)
        return readings
    }

    @Test(arguments: [(2, 500), (15, 1), (15, 97), (60, 7)])
    func `the command detects what the live detector reports`(minutes: Int, batch: Int) throws {
        let readings = troubledOffice(everyMinutes: minutes)
        var floor = LiveFloor()
        for first in stride(from: 0, to: readings.count, by: batch) { floor.evaluate(readings[first...].prefix(batch)) }
        let live = floor.alerts.filter {
            $0.cause == .began && ["pattern_outlier_kw", "idle_day", "waste"].contains($0.type)
        }
        let scored = try series(readings).detections(PatternSettings())
        #expect(scored.map { readings[$0.row].timestampMs } == live.map(\.timestampMs))
        #expect(scored.map(\.alert.finding.score) == live.map(\.score))
        #expect(scored.map(\.alert.type.rawValue) == live.map(\.type))
        #expect(Set(live.map(LiveFloor.day)).isSuperset(of: [9, 17, 19, 24]))
    }

    @Test func `the unit of a series does not change its detections`() throws {
        let readings = troubledOffice(everyMinutes: 30)
        let rows = try [1, 0.125, 0x1p40].map {
            try series(readings, scale: $0).detections(PatternSettings()).map(\.row)
        }
        #expect(rows[0].count >= 4 && rows[1] == rows[0] && rows[2] == rows[0])
    }

    @Test func `a heavy tail raises few alerts`() throws {
        var random = SplitMix64(seed: 7)
        let readings = LiveFloor.office(days: 0..<140, everyMinutes: 30) { _, _ in
            1 / Double.random(in: 0.000_001..<1, using: &random).squareRoot()
        }
        #expect(try series(readings).detections(PatternSettings()).count < 20, "fewer than one a week")
    }

    @Test func `a meter that reports only its register has a series`() {
        var floor = LiveFloor()
        for reading in LiveFloor.office(days: 0..<11, everyMinutes: 15, { (9.5..<9.6).contains($0) ? $1 * 1.6 : $1 }) {
            floor.evaluate([Reading(piano: 1, kwh: reading.kwh, timestampMs: reading.timestampMs)])
        }
        #expect(floor.alerts.filter { $0.cause == .began && $0.score != nil }.map(LiveFloor.day) == [9])
    }

    @Test func `a category is scored by what the others select, not by what suits it`() throws {
        func category(_ name: String, foundBy models: PatternSettings.Models) -> CrossValidation.Series {
            let detections = CrossValidation.candidates.map { $0.models == models ? [500] : [] }
            return CrossValidation.Series(category: name, rows: 1_000, windows: [500...599], detections: detections)
        }
        let corpus = [
            category("a", foundBy: .shapes), category("a", foundBy: .shapes), category("b", foundBy: .shapes),
            category("c", foundBy: .extremes),
        ]
        let validation = try #require(CrossValidation(corpus))
        #expect(validation.folds.map(\.selected.models) == [.shapes, .shapes, .shapes])
        #expect(validation.folds.map(\.score.normalised) == [100, 100, 0] && validation.scores[0].normalised == 75)
        let opposed = try #require(CrossValidation([corpus[0], corpus[3]]))
        #expect(opposed.folds.map(\.selected.models) == [.extremes, .shapes] && opposed.scores[0].normalised == 0)
        #expect(CrossValidation(Array(corpus[..<2])) == nil)
    }
}
