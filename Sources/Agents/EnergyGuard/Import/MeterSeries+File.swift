import CSV
package import EnergyGuardRules

extension MeterSeries {
    /// Reads a file to replay. Its header selects a ``MeterFormat``.
    package init(_ bytes: [UInt8], settings: ReplaySettings = ReplaySettings()) throws(MeterFileError) {
        guard bytes.count(where: { $0 == 0x0A }) <= settings.maxRows + 1 else {
            throw .tooManyRows(most: settings.maxRows)
        }
        let headers = MeterFormat.allCases.map { $0.columns.map { $0.lowercased() } }
        let table: CSVTable
        do { table = try CSVTable(bytes, headers: headers) } catch { throw .unknownFormat(error.description) }
        let format = MeterFormat.allCases[headers.firstIndex(where: table.has) ?? 0]
        var meter = NamedColumns(format, hasRegister: table.has(["energy_wh"]), settings: settings)
        if format != .household {
            // Ten digits are seconds: as milliseconds they would be in the spring of 1970.
            let first = table.rows.first.flatMap { row in
                table.columns(meter.time).first.flatMap { Int64(row[$0]) }
            }
            meter.timeUnitMs = (1_000_000_000..<10_000_000_000).contains(first ?? 0) ? 1_000 : 1
        }
        // A replay moves the file to the present, so its times may be any.
        var limits = ReadingLimits()
        limits.earliestMs = 0
        var lines = LineReport(maxReported: settings.maxReportedLines)
        var samples: [MeterSample] = []
        for row in table.rows {
            do throws(NamedColumns.Problem) {
                var reading = try meter.reading(row, of: table)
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
                    throw .unknownFormat("has the month first in line \(row.line); expected dd/mm/yyyy")
                }
                let isMissing = format == .household && table.names.indices.contains { row[$0] == "?" }
                lines.add(isMissing ? "marked as missing (?)" : error.description, line: row.line, isMissing: isMissing)
            }
        }
        // Several floors may follow one another in a file. The sort is stable.
        samples.sort { $0.timestampMs < $1.timestampMs }
        guard let first = samples.first else { throw .noRows(format: format, lines: lines) }
        self.init(format: format, samples: samples, lines: lines, initialKwh: meter.energy == nil ? 0 : first.kwh)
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

    fileprivate mutating func reading(_ row: CSVTable.Row, of table: CSVTable) throws(Problem) -> Reading {
        if let problem = row.problem { throw Problem(description: problem) }
        return try reading(nowMs: 0) { [time] name in
            guard let column = table.names.firstIndex(of: name) else { return "" }
            // A time of digits alone is not a number.
            return time.contains(name) ? String(row[column]) : row.number(column).map { "\($0)" } ?? String(row[column])
        }
    }
}

extension MeterSample {
    /// Completes a row with the register or the voltage that its format lacks.
    fileprivate init(
        _ reading: Reading, after last: MeterSample?, _ format: MeterFormat, _ meter: NamedColumns,
        _ settings: ReplaySettings
    ) throws(NamedColumns.Problem) {
        guard let sample = MeterSample(reading, namesFloor: format == .readings) else {
            throw .init(description: "the register is missing, negative or not a number")
        }
        self = sample
        guard format != .readings else { return }
        let elapsedMs = last.map { timestampMs - $0.timestampMs }
        if let elapsedMs, elapsedMs <= 0 {
            throw .init(description: elapsedMs == 0 ? "the same time as the row before" : "time runs backwards")
        }
        if format == .floors, amp >= settings.minDerivableAmp {
            // The phase voltage of a three-phase meter with per-phase current is P / (3·I·cos φ).
            let band = settings.nominalVolt * settings.derivedVoltBand
            let derived = kw * 1_000 / (3 * amp * settings.powerFactor)
            volt = min(max(derived, settings.nominalVolt - band), settings.nominalVolt + band)
        }
        guard meter.energy == nil else { return }
        kwh = last?.kwh ?? 0
        if format == .household {
            kwh += kw * Double(settings.householdRowMs) / 3_600_000
        } else if let last, let elapsedMs, elapsedMs <= settings.maxIntegrationGapMs {
            kwh += (kw + last.kw) / 2 * Double(elapsedMs) / 3_600_000
        }
    }
}
