import ApplicationKit
import CSV
package import EnergyGuardRules
package import Tables

/// A file to replay that needs an answer. Of an import's flags, a replay has only `--time-zone`.
struct UnclearReplay: Error, CustomStringConvertible {
    let refusal: MeterFileRefusal

    var description: String {
        guard refusal.choices[0].option != MeterFileOptions.Name.timeZone.rawValue else { return "\(refusal)" }
        return "\(refusal) to `stormo energy import FILE --floor N --dry-run`, and take its output as the file"
    }
}

extension MeterSeries {
    /// Reads a file to replay: by the fixed columns of a ``MeterFormat`` if it has them, and otherwise as an import without flags does.
    ///
    /// Fixed columns bypass the import's inference, which refuses or shifts rows that a replay must play as they are.
    package init(_ source: ByteSource, settings: ReplaySettings = ReplaySettings()) throws {
        let table: Table
        do { table = try Table(source, headers: MeterFormat.allCases.map(\.columns)) } catch let problem {
            do { try self.init(inferring: source, settings) } catch let refusal as MeterFileRefusal {
                guard refusal.choices.isEmpty else { throw UnclearReplay(refusal: refusal) }
                let other =
                    "\(problem)".hasPrefix(refusal.reason)
                    ? "" : "; an import without flags refuses it too: \(refusal.reason)"
                throw MeterFileError.unknownFormat("\(problem)\(other)")
            }
            return
        }
        try self.init(table, settings)
    }

    private init(inferring source: ByteSource, _ settings: ReplaySettings) throws {
        var options = try MeterFileOptions(zone: settings.isZoneAssumed ? nil : settings.zone)
        let file: MeterFile
        do { file = try MeterFile(source, options: options, nowMs: EnergyTime.nowMs()) } catch {
            guard error == .withoutFloor else { throw error }
            // A file that does not name its floors is read as one meter.
            options.floor = 1
            file = try MeterFile(source, options: options, nowMs: EnergyTime.nowMs())
        }
        let namesFloors = options.floor == nil
        guard file.summary.floors.reduce(0, { $0 + $1.readings }) <= settings.maxRows else {
            throw MeterFileError.tooManyRows(most: settings.maxRows)
        }
        var (readings, samples) = (file.readings(), [MeterSample]())
        while let batch = try readings.next() {
            samples += batch.compactMap { MeterSample($0, namesFloor: namesFloors) }
        }
        guard !samples.isEmpty else { throw MeterFileRefusal("a replay needs energy or power, and no row has them") }
        let lines = LineReport(maxReported: 0, bad: file.summary.skipped + file.summary.withoutRegister)
        self.init(sorting: samples, namesFloors ? .readings : nil, lines, hasRegister: true)
        warnings = file.summary.warnings
    }

    private init(_ table: Table, _ settings: ReplaySettings) throws {
        guard table.rowCount <= settings.maxRows + 1 else { throw MeterFileError.tooManyRows(most: settings.maxRows) }
        let columns = Dictionary(table.columns.map { ($0.name.lowercased(), $0) }) { first, _ in first }
        let format = MeterFormat.allCases.first { $0.columns.allSatisfy { columns[$0] != nil } } ?? .readings
        var meter = NamedColumns(format, hasRegister: columns["energy_wh"] != nil, settings: settings)
        if format != .household {
            // Ten digits are seconds: as milliseconds they would be in the spring of 1970.
            let first = columns[meter.time[0]].flatMap { Int64(table.sample.first?[$0.index] ?? "") }
            meter.timeUnitMs = (1_000_000_000..<10_000_000_000).contains(first ?? 0) ? 1_000 : 1
        }
        // A replay moves the file to the present, so its times may be any.
        var limits = ReadingLimits()
        limits.earliestMs = 0
        var lines = LineReport(maxReported: settings.maxReportedLines)
        var samples: [MeterSample] = []
        try table.scan(progress: { _ in }) { row in
            let line = row.record.line
            do throws(NamedColumns.Problem) {
                if let problem = table.problem(in: row) { throw .init(description: problem) }
                var reading = try meter.reading(row, columns: columns)
                if format == .floors { reading.volt = settings.nominalVolt }
                if let kw = reading.kw { reading.fill(kw: kw) }
                // The register of a format without one is summed below.
                reading.kwh = reading.kwh ?? 0
                if let problem = reading.problems(nowMs: .max / 2, limits: limits).first {
                    throw .init(description: problem.description)
                }
                samples.append(try MeterSample(reading, after: samples.last, format, meter, settings))
            } catch {
                if error.isOfWholeFile {
                    throw MeterFileError.unknownFormat("line \(line) has the month first; expected dd/mm/yyyy")
                }
                let isMissing = format == .household && row.record.fields.prefix(table.columns.count).contains("?")
                lines.add(isMissing ? "marked as missing (?)" : error.description, line: line, isMissing: isMissing)
            }
        }
        guard !samples.isEmpty else { throw MeterFileError.noRows(format: format, lines: lines) }
        self.init(sorting: samples, format, lines, hasRegister: meter.energy != nil)
    }

    private init(sorting samples: [MeterSample], _ format: MeterFormat?, _ lines: LineReport, hasRegister: Bool) {
        // Several floors may follow one another in a file. The sort is stable.
        let samples = samples.sorted { $0.timestampMs < $1.timestampMs }
        self.init(format: format, samples: samples, lines: lines, initialKwh: hasRegister ? samples[0].kwh : 0)
    }
}

extension NamedColumns {
    fileprivate init(_ format: MeterFormat, hasRegister: Bool, settings: ReplaySettings) {
        self.init()
        zone = settings.zone
        switch format {
        case .readings:
            voltage?.isRequired = true
        case .household:
            (floor, time, energy) = (0, ["date", "time"], nil)
            (power, current, voltage) = (
                Column("global_active_power"), Column("global_intensity", isRequired: false), Column("voltage")
            )
        case .floors:
            (floor, time, energy) = (0, ["t_ms"], hasRegister ? Column("energy_wh") : nil)
            (power, current) = (Column("power_w"), Column("current_a", isRequired: false))
        }
    }

    fileprivate mutating func reading(_ row: TableRow, columns: [String: TableColumn]) throws(Problem) -> Reading {
        try reading(nowMs: 0) { [time] name in
            guard let column = columns[name] else { return "" }
            // A time of digits alone is not a number.
            return time.contains(name) ? row[column.index] : column.number(in: row).map { "\($0)" } ?? row[column.index]
        }
    }
}

extension MeterSample {
    /// Completes a row with the register or the voltage that its format lacks.
    fileprivate init(
        _ reading: Reading, after last: MeterSample?, _ format: MeterFormat, _ meter: NamedColumns,
        _ settings: ReplaySettings
    ) throws(NamedColumns.Problem) {
        guard let sample = MeterSample(reading, namesFloor: format == .readings), let kw = sample.kw else {
            throw .init(description: "the register is missing, negative or not a number")
        }
        self = sample
        guard format != .readings else { return }
        let elapsedMs = last.map { timestampMs - $0.timestampMs }
        if let elapsedMs, elapsedMs <= 0 {
            throw .init(description: elapsedMs == 0 ? "the same time as the row before" : "time runs backwards")
        }
        if format == .floors, let amp, amp >= settings.minDerivableAmp {
            // The phase voltage of a three-phase meter with per-phase current is P / (3·I·cos φ).
            let band = settings.nominalVolt * settings.derivedVoltBand
            let derived = kw * 1_000 / (3 * amp * settings.powerFactor)
            volt = min(max(derived, settings.nominalVolt - band), settings.nominalVolt + band)
        }
        guard meter.energy == nil else { return }
        kwh = last?.kwh ?? 0
        if format == .household {
            kwh += kw * Double(settings.householdRowMs) / 3_600_000
        } else if let before = last?.kw, let elapsedMs {
            kwh += PowerStep(fromKw: before, toKw: kw, elapsedMs: elapsedMs)?.drawnKwh ?? 0
        }
    }
}
