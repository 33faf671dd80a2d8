import ApplicationKit
import ArgumentParser
import CommandKit
import EnergyGuardRules
import FoundationEssentials
import Settings

/// `stormo energy backfill`.
struct EnergyBackfillCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backfill", abstract: "Fill the past of floors, so that what is usual is known at once.",
        discussion: """
            The readings are synthetic, or those of a meter file, moved so that the last one is now and the days of the week are the same: \
            up to a week of a long file's last readings may be left out. Floors that have readings are filled \
            up to their first one.

              stormo energy backfill --floors 1-3 --days 60
            """)

    @Option(help: "Floors by number and range, as in 1,2,7 or 1-3. Default: 1-3, or all in a file that names floors.")
    var floors: String?
    @Option(help: "Days to fill.") var days = 60
    @Option(help: "Minutes between two readings.") var every = 30
    @Option(help: "Meter file to take the readings from.") var file: String?
    @Option(
        help: "Time zone of times without an offset, as in Europe/Rome. Default: the building's.")
    var timeZone: String?
    @Flag(help: "Also fill from each floor's newest reading to now, as after an interrupted backfill.") var resume =
        false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    private struct Report: Encodable, Sendable {
        var readings = 0
        var floors = 0
    }

    func validate() throws {
        guard (1...3_650).contains(days) else { throw ValidationError("--days is 1 to 3650") }
        guard (1...1_440).contains(every) else { throw ValidationError("--every is 1 to 1440") }
    }

    func run() async throws {
        guard let given = FloorList(floors ?? "1-3")?.numbers else {
            throw ValidationError("--floors: expected \(FloorList.expected)")
        }
        let (spanMs, everyMs) = (Int64(days) * 86_400_000, Int64(every) * 60_000)
        var settings = ReplaySettings()
        let building = try await CommandZone(flag: timeZone, flags)
        if let zone = building.zone { settings.zone = zone }
        let series = try file.map { try SensorSource.meterFile(path: $0, settings: settings) }
        for warning in series?.warnings ?? [] { Console.error(warning) }
        if let lines = series?.lines, lines.bad + lines.missing > 0 {
            for line in lines.reported.prefix(10) { Console.error("\(line)") }
            Console.error("\(lines.bad + lines.missing) lines of the file are skipped")
        }
        let numbers = try series.flatMap { try Self.floors(of: $0, wanted: floors == nil ? nil : given) } ?? given
        var history = try OriginalEnergy.history(of: numbers, environment: ProcessInfo.processInfo.environment)
        history.zone = building.zone ?? history.zone
        try building.requireAnswer()
        let report = try await EnergySession(flags).run { [history] store in
            let nowMs = EnergyTime.nowMs()
            var source: any PastReadings
            if let series {
                source = try FileReadings(series, floors: numbers, nowMs: nowMs)
            } else {
                // A second run has the same timestamps, so its readings do not fall between those of the first.
                let fromMs = (nowMs - spanMs) / everyMs * everyMs
                source = SyntheticReadings(history, floors: numbers, fromMs: fromMs, nowMs: nowMs, everyMs: everyMs)
            }
            var line = LiveLine(isPatient: true)
            defer { line.clear() }
            var report = Report(readings: 0, floors: numbers.count)
            let firstMs = try await store.firstReadingsMs(floors: numbers)
            if !resume, !firstMs.isEmpty {
                Console.error(
                    "\(firstMs.count) of the floors have readings, and are filled up to their first one; --resume continues an interrupted backfill"
                )
            }
            let newest = resume ? try await store.latest(floors: numbers) : []
            var filter = BackfillFilter(firstMs: firstMs, resumingAfter: newest.compactMap { $0?.reading })
            // Readings without the simulator's mark would end a floor's simulation, or keep it from starting.
            let simulated = Set(
                try await store.storedFloors(numbers).filter {
                    $0.document?.state.isSimulated ?? (series == nil && firstMs[$0.floor] == nil && $0.document == nil)
                }.map(\.floor))
            while let batch = source.next() {
                let missing = filter.missing(of: batch)
                if missing.isEmpty { continue }
                for (isSimulated, readings) in Dictionary(grouping: missing, by: { simulated.contains($0.piano) }) {
                    try await store.publishPatiently(readings, isSimulated: isSimulated)
                }
                try await store.letDetectorsCatchUp()
                report.readings += missing.count
                let doneMs = (batch.last?.timestampMs ?? nowMs) - (nowMs - spanMs)
                let percent = min(100, max(0, 100 * doneMs / spanMs))
                let bar =
                    String(repeating: "█", count: Int(percent / 5))
                    + String(repeating: "░", count: 20 - Int(percent / 5))
                line.show("\(bar) \(percent) %, \(report.readings) readings", change: nil)
            }
            return report
        }
        format.print(report, lines: ["\(report.readings) readings of \(report.floors) floors published"])
    }
}

extension EnergyBackfillCommand {
    /// The floors that a file names, or those of them that are wanted; nil for a file of one meter, which any floor can have.
    private static func floors(of series: MeterSeries, wanted: [Int]?) throws -> [Int]? {
        guard series.format == .readings else { return nil }
        let named = Set(series.samples.compactMap(\.piano))
        guard let wanted else { return named.sorted() }
        guard let missing = wanted.first(where: { !named.contains($0) }) else { return wanted }
        let some = named.sorted().prefix(10).map(String.init).joined(separator: ", ")
        throw ValidationError(
            "the file names its floors, and \(missing) is none of them: it has \(some); without --floors it fills all of its own"
        )
    }
}

/// Readings of the past, in the order of time.
private protocol PastReadings {
    mutating func next() -> [Reading]?
}

private struct SyntheticReadings: PastReadings {
    private var simulator: MeterSimulator<SystemRandomNumberGenerator>
    private let nowMs: Int64

    init(_ history: SimulatorSettings, floors: [Int], fromMs: Int64, nowMs: Int64, everyMs: Int64) {
        var settings = history
        settings.intervalMs = everyMs
        settings.anomalyRate = 0
        simulator = MeterSimulator(
            floors: floors, startMs: fromMs, settings: settings, generator: SystemRandomNumberGenerator())
        self.nowMs = nowMs
    }

    mutating func next() -> [Reading]? {
        var batch: [Reading] = []
        while batch.count < 1_000, let dueMs = simulator.nextDueMs, dueMs <= nowMs {
            batch += simulator.handle(nowMs: dueMs)
        }
        return batch.isEmpty ? nil : batch
    }
}

private struct FileReadings: PastReadings {
    private var replay: MeterReplay

    init(_ series: MeterSeries, floors: [Int], nowMs: Int64) throws {
        let speed = ReplaySettings().speeds.upperBound
        replay = try MeterReplay(series: series, floors: floors, startMs: nowMs, speed: speed)
    }

    mutating func next() -> [Reading]? {
        var batch: [Reading] = []
        while batch.count < 1_000, let dueMs = replay.nextDueMs { batch += replay.handle(nowMs: dueMs) }
        return batch.isEmpty ? nil : batch
    }
}
