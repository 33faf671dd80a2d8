import ArgumentParser
import CommandKit
import EnergyGuardRules
import Settings
import Synchronization
import Tables

extension MeterFileOptions.Stamps: ExpressibleByArgument {}
extension MeterFileOptions.SameTime: ExpressibleByArgument {}

/// `stormo energy import`.
struct EnergyImportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Import a meter's file (CSV, XLSX, JSON, NEM12, Green Button, ZIP) or a feed.",
        discussion: """
            The import works out the columns, units and intervals, and prints what it understood with the kWh of each day. Where \
            the file does not prove its unit, its column, its time zone, or whether times are starts or ends, a terminal asks. A \
            script imports nothing, and gets the flags that decide.

            A flag names a column as NAME or NAME:UNIT, and several as L1+L2+L3. In JSON, dots select members. Messages on \
            standard input are published as they arrive.

              stormo energy import export.csv --floor 3 --time-zone Europe/Rome --dry-run
              stormo energy import march.csv --floor 3 --time Date+Time --energy Total:Wh --power P:W
              mosquitto_sub -t 'meters/#' | stormo energy import - --floor-column id --energy kwh --power w:W --voltage v
            """)

    @Argument(help: "The file, or - for standard input.") var file: String
    @Option(help: "The floor of all readings.") var floor: Int?
    @Option(
        help:
            "Time zone of days, and of times without an offset, as in Europe/Rome. Default: the building's."
    )
    var timeZone: String?
    @Flag(help: "Print what was understood and the readings, and publish nothing.") var dryRun = false
    @Option(help: "The import that this file corrects, as `stormo energy imports` lists it.") var replace: String?
    @Option(help: "Column with the floor's number. Default: piano or floor.") var floorColumn: String?
    @Option(help: "Column with the time, or those with date and time, as in Date+Time.") var time: String?
    @Option(help: "Column with the energy register, or none to sum the power instead.") var energy: String?
    @Option(help: "Column with the energy used in each interval.") var usage: String?
    @Option(help: "Column with the power, or none.") var power: String?
    @Option(help: "Column with the mean power of each interval, from which consumption is computed.") var meanPower:
        String?
    @Option(help: "Column with what is fed into the grid, in the same form as the consumption, or none.") var export:
        String?
    @Option(
        help:
            "Column with the current, one for each phase as in L1+L2+L3, or none. Without one it is derived from power and voltage."
    ) var current: String?
    @Option(help: "Column with the voltage, one for each phase as in L1+L2+L3, or none.") var voltage: String?
    @Option(help: "Voltage of meters that do not measure it.") var nominalVoltage: Double?
    @Option(help: "Unit of the consumption if the file states none: kWh, Wh, MWh, kW, W or MW.") var unit: String?
    @Option(help: "Length of the intervals, as in 15m or 1h. Default: the distance of the rows.") var every: String?
    @Option(help: "Whether a row's time is the start or the end of its interval.") var stamps: MeterFileOptions.Stamps?
    @Flag(help: "Dates such as 04/12/2026 are in April.") var monthFirst = false
    @Flag(help: "Dates such as 04/12/2026 are in December.") var dayFirst = false
    @Option(help: "The decimal mark of numbers such as 1.250: point or comma.") var decimal: String?
    @Option(help: "\(TextEncoding.help)") var encoding: String?
    @Option(help: "Read only the meter or rows with this VALUE or COLUMN=VALUE. Join conditions with a semicolon.")
    var select: String?
    @Option(help: "The sheet of a workbook.") var sheet: String?

    @Option(help: "The file to read in a ZIP archive that has several.")
    var member: String?

    @Flag(help: "Offset import against export of the same time, for a meter that counts each phase apart.")
    var netPhases = false

    @Option(help: "Whether intervals with the same time are added, or are left out as missing if their values differ.")
    var sameTime: MeterFileOptions.SameTime?

    @Flag(help: "Replace the consumption that the floor has for the file's time, also that of live readings.")
    var override = false
    @OptionGroup var flags: ClientFlags
    @OptionGroup var format: OutputOptions

    func run() async throws {
        let report: ImportReport
        do {
            // Malformed flags are refused before the cluster is asked.
            _ = try options(in: nil)
            let building = try await CommandZone(flag: timeZone, flags)
            report =
                file == "-" ? try await importInput(building) : try await importFile(ByteSource(path: file), building)
        } catch let refusal as MeterFileRefusal where refusal.isUsageError {
            throw ValidationError(refusal.description)
        } catch  where error is MeterFileRefusal || error is FileProblem {
            throw ConfigurationError.refused("\(name): nothing was published: \(error)")
        }
        if !dryRun { format.print(report, lines: report.lines) }
        if !report.isWhole { throw ExitCode(2) }
    }

    private var name: String { file == "-" ? "standard input" : String(file.split(separator: "/").last ?? "") }

    private func options(in zone: CivilZone?) throws(MeterFileRefusal) -> MeterFileOptions {
        try MeterFileOptions(zone: zone) {
            MeterFileOptions.Name(rawValue: $0).flatMap(value(of:))
        }
    }

    private func value(of option: MeterFileOptions.Name) -> String? {
        switch option {
        case .floor: floor.map { String($0) }
        case .timeZone: timeZone
        case .floorColumn: floorColumn
        case .time: time
        case .energy: energy
        case .usage: usage
        case .power: power
        case .meanPower: meanPower
        case .export: export
        case .current: current
        case .voltage: voltage
        case .nominalVoltage: nominalVoltage.map { String($0) }
        case .unit: unit
        case .every: every
        case .stamps: stamps?.rawValue
        case .monthFirst: String(monthFirst)
        case .dayFirst: String(dayFirst)
        case .decimal: decimal
        case .encoding: encoding
        case .select: select
        case .sheet: sheet
        case .member: member
        case .netPhases: String(netPhases)
        case .sameTime: sameTime?.rawValue
        }
    }

    private func read(_ source: ByteSource, _ options: MeterFileOptions) throws(MeterFileRefusal)
        -> MeterFile
    {
        var line = LiveLine(isPatient: true)
        defer { line.clear() }
        return try MeterFile(source, options: options, nowMs: EnergyTime.nowMs()) { share in
            line.show("reading the file: \(Int(100 * share)) %")
            return true
        }
    }

    /// Reads the file again after each answer, until no question is left.
    private func readAsking(_ source: ByteSource, _ given: MeterFileOptions) throws(MeterFileRefusal) -> MeterFile {
        var (options, answers) = (given, [MeterFileRefusal.Choice]())
        while true {
            do throws(MeterFileRefusal) {
                let file = try read(source, options)
                if !answers.isEmpty {
                    Console.error("As flags, your answers are: \(answers.map(\.flag).joined(separator: " "))")
                }
                return file
            } catch {
                guard let choice = ImportDialogue.ask(error.reason, error.choices) else { throw error }
                options = try options.taking(choice)
                // A later answer may replace an earlier one.
                answers = answers.filter { $0.option != choice.option && options.includes($0) } + [choice]
            }
        }
    }

    /// The summary goes to standard error, because scripts read the readings or the report from standard output.
    private func importFile(_ source: ByteSource, _ building: CommandZone) async throws -> ImportReport {
        let options = try options(in: building.zone)
        let mayAsk = Console.isInteractive && format.output == .table && file != "-"
        let meterFile = try mayAsk ? readAsking(source, options) : read(source, options)
        for text in meterFile.summary.lines { Console.error(text) }
        var report = ImportReport(meterFile.summary)
        guard !dryRun else {
            var readings = meterFile.readings()
            while let batch = try readings.next(), FeedImport.print(batch) {}
            return report
        }
        try building.requireAnswer()
        let imported = ImportFile(meterFile, name: name, overrides: self.override)
        let total = imported.parts.reduce(0) { $0 + $1.readings }
        let (result, warnings) = try await EnergySession(flags).run { store in
            let status = Mutex(LiveLine(isPatient: true))
            defer { status.withLock { $0.clear() } }
            let result = try await store.importer.run(imported, replacing: replace) { count in
                status.withLock { $0.show("\(count) of \(total) readings published", change: nil) }
            }
            let warnings = await store.warnings(about: result)
            return (result, warnings)
        }
        for warning in warnings { Console.error("warning: \(warning)") }
        report.summary?.warnings += warnings
        (report.published, report.import, report.repeated) = (result.document.published, result.id, result.isRepeated)
        return report
    }

    /// A feed is published as it arrives. Anything else is read to its end first, like a file.
    private func importInput(_ building: CommandZone) async throws -> ImportReport {
        let feed: FeedImport
        switch try await FeedImport.open(options(in: building.zone)) {
        case .file(let source): return try await importFile(source, building)
        case .feed(let opened): feed = opened
        }
        guard !self.override else { throw ValidationError("--override takes a file, and standard input is a feed") }
        guard replace == nil else { throw ValidationError("--replace takes a file, and standard input is a feed") }
        if !dryRun { try building.requireAnswer() }
        let (report, past) =
            dryRun ? try await feed.run(nil) : try await EnergySession(flags).run { try await feed.run($0) }
        guard let past else { return report }
        return report.adding(try await importFile(past, building))
    }
}
