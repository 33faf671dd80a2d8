import ApplicationKit
import ArgumentParser
import CSV
import CommandKit
import EnergyGuardRules
import JSON
import Settings

extension UsageIntervals.Stamps: ExpressibleByArgument {}

/// `stormo energy import`.
struct EnergyImportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Publish readings of real meters: a CSV file, or JSON documents line by line.",
        discussion: """
            A column is its name, with a unit behind a colon where it is not kWh, kW, A or V; in JSON, members of members have \
            points, and L1+L2+L3 is a sum. Lines that are no readings are named and skipped. Documents that come one by one are published as they come, \
            and count at that moment when they have no time; a table is read to its end first.

              stormo energy import march.csv --floor 3 --time Date+Time --energy "Total:Wh" --power "P:W" --nominal-voltage 230
              stormo energy import smart-meter.csv --floor 4 --time Date --usage Usage_kWh --power none --nominal-voltage 230
              mosquitto_sub -t 'meters/#' | stormo energy import - --floor-column id --energy kwh --power w:W --voltage v
              mosquitto_sub -t tele/floor3/SENSOR | stormo energy import - --floor 3 --time Time --energy ENERGY.Total \
            --power ENERGY.Power:W --current ENERGY.Current --voltage ENERGY.Voltage --time-zone Europe/Rome
            """)

    @Argument(help: "The file, or - for standard input.") var file: String
    @Option(help: "The floor of all readings.") var floor: Int?
    @Option(help: "Column with the floor's number.") var floorColumn = "piano"
    @Option(help: "Column with the time, or with date and time, as in Date+Time. Default: timestamp.")
    var time: String?
    @Option(help: "Column with the energy register; none for a meter without one: its power is summed up.")
    var energy = Self.defaultEnergy
    @Option(help: "Column with the energy used in each interval, in place of a register.") var usage: String?
    @Option(help: "How long the intervals of --usage are, as in 15m or 1h. Default: as long as from row to row.")
    var every: String?
    @Option(help: "What the times of --usage are: start or end of the interval. Default: as the first day shows it.")
    var stamps: UsageIntervals.Stamps?
    @Option(help: "Column with the power; none for a meter that shows only its register.") var power = "sensore2_kw"
    @Option(help: "Column with the current; without one it is worked out from power and voltage.")
    var current = "sensore3_corrente"
    @Option(help: "Column with the voltage.") var voltage = "sensore3_tensione"
    @Option(help: "Voltage of meters that do not measure it.") var nominalVoltage: Double?
    @Option(help: "Time zone of times without an offset, as in Europe/Rome.") var timeZone = "UTC"
    @Flag(help: "Dates such as 04/12/2026 are in April, not in December.") var monthFirst = false
    @Flag(help: "Print the readings, and publish nothing.") var dryRun = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    private static let defaultEnergy = "sensore1_kwh"
    /// Readings published at once, at most.
    private static let batchMax = 1_000
    /// Lines that are named; all are counted.
    private static let namedMax = 10
    private static let lineBytesMax = 1 << 20
    private static let fileBytesMax = 512 << 20

    private struct Report: Encodable, Sendable {
        var published = 0
        var skipped = 0
        /// Readings that were published although their register is missing or shows an error.
        var withoutRegister = 0

        var isWhole: Bool { skipped == 0 && withoutRegister == 0 }
    }

    func run() async throws {
        let meter = try meter()
        let usage = try intervals(of: meter)
        let file = file
        let report =
            dryRun
            ? try await Self.read(file, meter, usage, to: nil)
            : try await EnergySession(flags).run { try await Self.read(file, meter, usage, to: $0) }
        if !dryRun {
            let partly = report.withoutRegister > 0 ? " (\(report.withoutRegister) without a register)" : ""
            format.print(
                report, lines: ["\(report.published) readings published\(partly), \(report.skipped) lines skipped"])
        }
        if !report.isWhole { throw ExitCode(2) }
    }

    /// Reads everything, and publishes it where there is a store.
    private static func read(
        _ file: String, _ meter: ImportedMeter, _ usage: UsageIntervals?, to store: EnergyStore?
    ) async throws -> Report {
        var progress = Progress(store: store, meter, usage)
        if file == "-" {
            try await readStream(meter, &progress)
        } else {
            try readFile(Files.read(file, bytesMax: fileBytesMax), file, meter, &progress)
        }
        try await progress.publishAll()
        try await progress.waitUntilKnown()
        progress.line.clear()
        return progress.report
    }

    private func intervals(of meter: ImportedMeter) throws -> UsageIntervals? {
        guard meter.showsUsage else { return nil }
        var everyMs: Int64?
        if let every {
            guard let ms = Quantity.durationMs(every, unit: "s"), (1_000...31 * 86_400_000).contains(ms) else {
                throw ValidationError("--every is from 1s to 31d, as in 15m or 1h; found \(every)")
            }
            everyMs = Int64(ms)
        }
        return UsageIntervals(everyMs: everyMs, stamps: stamps, fillsPower: meter.power == nil, zone: meter.zone)
    }

    private func meter() throws -> ImportedMeter {
        func column(
            _ text: String, _ option: String, _ quantity: ImportedMeter.Column.Quantity? = nil
        ) throws -> ImportedMeter.Column {
            guard let column = ImportedMeter.Column(text, quantity) else {
                let units = quantity.map { ", with \($0.units) behind a colon" } ?? ", without a unit"
                throw ValidationError("--\(option) is a column\(units); found \(text)")
            }
            return column
        }
        var meter = ImportedMeter()
        meter.floor = floor
        meter.floorColumn = try column(floorColumn, "floor-column")
        meter.time = try column(time ?? "timestamp", "time")
        meter.isMonthFirst = monthFirst
        meter.isTimeOptional = time == nil && file == "-"
        meter.energy = energy == "none" ? nil : try column(energy, "energy", .energy)
        if let usage {
            guard energy == Self.defaultEnergy else {
                throw ValidationError("--usage and --energy name the same thing in two ways: give one of them")
            }
            meter.energy = try column(usage, "usage", .energy)
            meter.showsUsage = true
        } else if every != nil || stamps != nil {
            throw ValidationError("--every and --stamps belong to --usage")
        }
        meter.power = power == "none" ? nil : try column(power, "power", .power)
        guard meter.energy != nil || meter.power != nil else {
            throw ValidationError("--energy and --power cannot both be none: a meter shows one of them at least")
        }
        meter.current = try column(current, "current", .current)
        meter.voltage = try column(voltage, "voltage", .voltage)
        meter.nominalVoltage = nominalVoltage
        meter.zone = try ZoneFile.zone(named: timeZone)
        return meter
    }

    /// Documents that come one by one are published as they come. A table is read to its end first.
    private static func readStream(_ meter: ImportedMeter, _ progress: inout Progress) async throws {
        var input = InputLines(lineBytesMax: lineBytesMax)
        var number = 0
        var table: [UInt8]?
        while let lines = try await input.next() {
            for line in lines {
                number += 1
                if number == 1, isHeader(line, of: meter) { table = [] }
                if table != nil {
                    table?.append(contentsOf: line + [0x0A])
                    guard table?.count ?? 0 <= fileBytesMax else {
                        throw ConfigurationError.refused(
                            "a table of more than \(fileBytesMax) bytes: import it in parts")
                    }
                } else {
                    progress.take(document: line, line: number, meter)
                }
            }
            try await progress.publishAll()
        }
        if let table { try readTable(table, "standard input", meter, &progress) }
    }

    private static func isHeader(_ line: [UInt8], of meter: ImportedMeter) -> Bool {
        let text = String(decoding: line, as: UTF8.self).lowercased()
        return !text.contains("{") && meter.headers.contains { $0.allSatisfy { text.contains($0) } }
    }

    private static func readFile(
        _ bytes: [UInt8], _ path: String, _ meter: ImportedMeter, _ progress: inout Progress
    ) throws {
        guard withoutMark(bytes).first(where: { $0 > 0x20 }) == UInt8(ascii: "{") else {
            return try readTable(bytes, path, meter, &progress)
        }
        for (index, line) in bytes.split(separator: 0x0A, omittingEmptySubsequences: false).enumerated() {
            progress.take(document: Array(line), line: index + 1, meter)
        }
    }

    /// Bytes without the byte order mark that some editors begin a file with.
    private static func withoutMark(_ bytes: [UInt8]) -> ArraySlice<UInt8> {
        bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
    }

    private static func readTable(
        _ bytes: [UInt8], _ path: String, _ meter: ImportedMeter, _ progress: inout Progress
    ) throws {
        let table: CSVTable
        do { table = try CSVTable(bytes, headers: meter.headers) } catch {
            throw ConfigurationError.refused("\(path) \(error)")
        }
        // In autumn an hour comes twice, and the rows before it say which one is meant: those before it in time.
        let ends = [table.rows.first, table.rows.last].map { row in
            row.flatMap { row in
                meter.timeMs { name in table.columns([name]).first.map { String(row[$0]) } ?? "" }
            }
        }
        let isNewestFirst = ends[0] ?? 0 > ends[1] ?? .max
        if let startMs = ends.compactMap({ $0 }).min() { progress.begin(tableAtMs: startMs) }
        for (name, example) in table.unclearNumbers where meter.numberColumns.contains(name) {
            progress.say(
                "\(name) has numbers such as \(example), taken as \(example.prefix { !".,".contains($0) }) and a fraction: give the column a unit a thousand times as large if they are thousands"
            )
        }
        for row in isNewestFirst ? table.rows.reversed() : table.rows {
            progress.take(line: row.line) { nowMs, earlier throws(ImportedMeter.Problem) in
                try meter.reading(row, of: table, nowMs: nowMs, after: earlier)
            }
            if let problem = progress.problemOfWholeFile {
                throw ConfigurationError.refused("nothing was published: \(problem)")
            }
        }
    }

    /// Readings on their way, and the lines that were none.
    private struct Progress {
        /// Nil prints readings in place of publishing them.
        let store: EnergyStore?
        var line = LiveLine(isPatient: true)
        var report = Report()
        /// What shows that lines before were misread.
        private(set) var problemOfWholeFile: String?
        private var waiting: [Reading] = []
        private var earlierMs: [Int: Int64] = [:]
        private let zone: CivilZone

        /// For meters without a register.
        private var sum: PowerSum?
        /// For those whose file has what was used in each interval.
        private var usage: UsageIntervals?
        /// For meters that show nothing else.
        private var mean: MeanPower?
        /// For a register that is summed up here: the time of each floor's newest reading before those that wait.
        private var knownUntilMs: [Int: Int64] = [:]

        init(store: EnergyStore?, _ meter: ImportedMeter, _ usage: UsageIntervals?) {
            self.store = store
            zone = meter.zone
            sum = meter.energy == nil ? PowerSum() : nil
            self.usage = usage
            mean = meter.power == nil && usage == nil ? MeanPower() : nil
        }

        mutating func take(document: [UInt8], line: Int, _ meter: ImportedMeter) {
            let document = line == 1 ? Array(withoutMark(document)) : document
            guard document.contains(where: { $0 > 0x20 }) else { return }
            take(line: line) { nowMs, earlier throws(ImportedMeter.Problem) in
                let value = try ImportedMeter.document(document)
                return try meter.reading(nowMs: nowMs, after: earlier) { ImportedMeter.text($0, in: value) }
            }
        }

        /// Takes in a line: `read` makes a reading of it, given the time now and the times of the floors' readings before.
        mutating func take(
            line number: Int, _ read: (Int64, [Int: Int64]) throws(ImportedMeter.Problem) -> Reading
        ) {
            do throws(ImportedMeter.Problem) {
                let reading = try read(EnergyTime.nowMs(), earlierMs)
                // A file sorted by local time has the rows of the repeated hour in pairs, and each pair begins in the first hour.
                if earlierMs[reading.piano].map(zone.localMs) != zone.localMs(atMs: reading.timestampMs) {
                    earlierMs[reading.piano] = reading.timestampMs
                }
                waiting.append(reading)
                guard reading.hasRegisterError else { return }
                report.withoutRegister += 1
                if report.withoutRegister <= EnergyImportCommand.namedMax {
                    say(
                        "line \(number): the register (--energy) is missing, negative or no number: the other values count"
                    )
                }
            } catch {
                if error.isOfWholeFile { problemOfWholeFile = "line \(number): \(error)" }
                skip("line \(number): \(error)")
            }
        }

        /// See ``UsageIntervals/begin(tableAtMs:)``.
        mutating func begin(tableAtMs startMs: Int64) { usage?.begin(tableAtMs: startMs) }

        /// Says something that people should know.
        mutating func say(_ text: String) {
            line.clear()
            Console.error(text)
        }

        private mutating func skip(_ why: String) {
            report.skipped += 1
            if report.skipped <= EnergyImportCommand.namedMax { say(why) }
        }

        /// The newest readings in the cluster of those floors of which something waits that is not known yet.
        private func newest(unless isKnown: (Int) -> Bool) async throws -> [(floor: Int, reading: Reading?)] {
            let new = Set(waiting.map(\.piano)).filter { !isKnown($0) }.sorted()
            let newest = try await store?.latest(floors: new) ?? new.map { _ in nil }
            return zip(new, newest).map { ($0, $1?.reading) }
        }

        /// Gives readings the register that their meters do not have.
        private mutating func sumPower() async throws {
            guard var sum else { return }
            for (floor, reading) in try await newest(unless: sum.knows) { sum.begin(floor, after: reading) }
            knownUntilMs = sum.endsMs
            waiting = sum.filled(waiting)
            self.sum = sum
        }

        /// Makes register readings of what was used, which go on from what the cluster has.
        private mutating func countUsage() async throws {
            guard var usage else { return }
            for (floor, reading) in try await newest(unless: usage.knows) { usage.begin(floor, after: reading) }
            knownUntilMs = usage.endsMs
            let outcome = usage.readings(of: waiting, nowMs: EnergyTime.nowMs())
            self.usage = usage
            waiting = outcome.readings.sorted { $0.timestampMs < $1.timestampMs }
            for problem in outcome.problems { skip(problem) }
            guard outcome.missing > 0 else { return }
            say("\(outcome.missing) intervals have no row: they count as if nothing had been used")
        }

        /// Waits until the cluster knows where registers that were added up stand: the next import goes on from there.
        mutating func waitUntilKnown() async throws {
            guard let store, let ends = usage?.endsMs ?? sum?.endsMs, !ends.isEmpty, report.published > 0 else {
                return
            }
            let floors = ends.keys.sorted()
            let deadline = ContinuousClock.now + .milliseconds(store.settings.catchUpMs)
            while ContinuousClock.now < deadline {
                let newest = try await store.latest(floors: floors)
                if zip(floors, newest).allSatisfy({ $1?.reading.timestampMs ?? .min >= ends[$0] ?? .min }) { return }
                try await Task.sleep(for: .milliseconds(100))
            }
            say("the readings are safe, but no ingestor has taken them in yet: wait for one before the next import")
        }

        /// Publishes what waits in the order of time, which files need not have.
        mutating func publishAll() async throws {
            waiting.sort { $0.timestampMs < $1.timestampMs }
            try await countUsage()
            try await sumPower()
            waiting = mean?.filled(waiting) ?? waiting
            let past = waiting.filter { $0.timestampMs <= knownUntilMs[$0.piano] ?? .min }
            if let store, !past.isEmpty {
                line.show("storing the consumption of \(past.count) earlier readings", change: nil)
                let full = try await untilReachable(pausesMs: store.settings.pausesMs, store.logger) {
                    try await store.archive(fileReadings: past)
                }
                if let day = full.min() {
                    throw ConfigurationError.refused(
                        "the import stopped: \(day) holds parts of \(SampleDay.filesMax) earlier files already;"
                            + " import one file with that whole day")
                }
            }
            try await publish(past, archived: true)
            try await publish(waiting.filter { $0.timestampMs > knownUntilMs[$0.piano] ?? .min }, archived: false)
            waiting.removeAll(keepingCapacity: true)
        }

        private mutating func publish(_ readings: [Reading], archived: Bool) async throws {
            for start in stride(from: 0, to: readings.count, by: EnergyImportCommand.batchMax) {
                let batch = readings[start...].prefix(EnergyImportCommand.batchMax)
                guard let store else {
                    for reading in batch { Console.bytes(ReadingDocument(reading).encoded() + [0x0A]) }
                    continue
                }
                try await store.publishPatiently(Array(batch), archived: archived)
                report.published += batch.count
                line.show("\(report.published) readings published", change: nil)
                if batch.count == EnergyImportCommand.batchMax { try await store.letDetectorsCatchUp() }
            }
        }
    }
}
