import EnergyGuardRules
import JSON
import Testing
import Wire

@testable import EnergyGuard

/// Samples of power give the same consumption by file, by feed, by replay and by `POST /readings`.
struct SameConsumptionTests {
    private typealias Sample = (ms: Int64, watts: Int)

    private let nowMs = MeterFiles.nowMs
    private let startMs = MeterFiles.nowMs - 30 * 86_400_000
    private let flags = ["time": "t_ms", "energy": "none", "power": "power_w"]

    private func collected(_ readings: [Reading]) -> MeterSamples {
        readings.reduce(into: MeterSamples()) { $0.insert($1, atMs: $1.timestampMs) }
    }

    private func table(_ samples: [Sample]) -> String {
        "t_ms,power_w,current_a\n" + samples.map { "\($0.ms),\($0.watts),1\n" }.joined()
    }

    private func byFile(_ samples: [Sample]) throws -> MeterSources {
        let readings = try MeterFiles.read(table(samples), flags).allReadings()
        return MeterSources(live: MeterSamples(), files: [.init(collected(readings), isSummed: true)])
    }

    private func byFeed(_ samples: [Sample]) throws -> MeterSources {
        let lines = samples.map { Array(#"{"t_ms":\#($0.ms),"power_w":\#($0.watts)}"#.utf8) }
        let recognized = try MeterFeed(recognizing: lines[0], options: MeterFiles.options(flags), nowMs: nowMs)
        var feed = try #require(recognized)
        var readings: [Reading] = []
        for (index, line) in lines.enumerated() {
            feed.add(line, line: index + 1, nowMs: nowMs)
            readings += feed.takeReadings(nowMs: nowMs).readings
        }
        return MeterSources(live: collected(readings))
    }

    private func byReplay(_ samples: [Sample]) throws -> MeterSources {
        var replay = try MeterReplay(
            series: MeterSeries(text: table(samples)), floors: [1], startMs: startMs, speed: 1, stamps: .original)
        return MeterSources(live: collected(replay.handle(nowMs: nowMs)))
    }

    private func byRequest(_ samples: [Sample]) throws -> MeterSources {
        let objects = samples.map {
            #"{"floor":1,"kw":\#(Double($0.watts) / 1_000),"timestamp":"\#(EnergyTime.text($0.ms))"}"#
        }
        let body = try JSONValue(parsing: Array("[\(objects.joined(separator: ","))]".utf8))
        return MeterSources(live: collected(try ReadingDocument.parse(body, nowMs: nowMs).readings))
    }

    /// The energy drawn in each quarter of an hour that has any, by the name of the way.
    private func consumption(_ samples: [Sample]) throws -> KeyValuePairs<String, [Int64: Double]> {
        func quarters(_ sources: MeterSources) -> [Int64: Double] {
            let all = sources.quarters(in: startMs..<nowMs).drawn
            return Dictionary(uniqueKeysWithValues: all.map { ($0.startMs, $0.kwh) })
        }
        return try [
            "request": quarters(byRequest(samples)), "file": quarters(byFile(samples)),
            "feed": quarters(byFeed(samples)), "replay": quarters(byReplay(samples)),
        ]
    }

    @Test(arguments: [(90, 22.0), (120, 24.0), (121, 16.0)] as [(Int64, Double)])
    func `a gap counts up to two hours`(gapMinutes: Int64, kwh: Double) throws {
        let samples = (Int64(0)..<50).map { index -> Sample in
            let minutes = 5 * index + (index < 25 ? 0 : gapMinutes - 5)
            return (startMs + minutes * 60_000, 4_000)
        }
        for (way, quarters) in try consumption(samples) {
            #expect(abs(quarters.values.reduce(0, +) - kwh) < 1e-4, "by \(way)")
        }
    }

    @Test(arguments: UInt64(1)...40)
    func `every way gives the same quarters`(seed: UInt64) throws {
        var generator = SplitMix64(seed: seed)
        // Live readings keep two samples of a minute, so no step is shorter than half of one.
        let steps: [ClosedRange<Int64>] = [30...90, 30...600, 30...600, 600...3_600, 3_600...9_000, 7_199...7_201]
        let watts = (seed.isMultiple(of: 4) ? -5_000 : 0)...20_000
        var ms = startMs
        let samples = (0..<Int.random(in: 20...120, using: &generator)).map { _ -> Sample in
            ms += 1_000 * Int64.random(in: steps[Int.random(in: steps.indices, using: &generator)], using: &generator)
            return (ms, Int.random(in: watts, using: &generator))
        }
        let ways = try consumption(samples)
        let expected = ways[0].value
        #expect(expected.values.reduce(0, +) > 1)
        for (way, quarters) in ways.dropFirst() {
            let differences = expected.merging(quarters, uniquingKeysWith: -).filter { abs($0.value) > 1e-4 }
            #expect(differences.isEmpty, "by \(way)")
        }
    }
}
