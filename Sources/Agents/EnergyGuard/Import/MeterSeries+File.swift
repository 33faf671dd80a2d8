import CSV
package import EnergyGuardRules

extension MeterSeries {
    /// Reads a file to replay. Its header selects a ``MeterFormat``, and its rows are read as `stormo energy import` reads them.
    package init(_ bytes: [UInt8], settings: ReplaySettings = ReplaySettings()) throws(MeterFileError) {
        guard bytes.count(where: { $0 == 0x0A }) <= settings.maxRows + 1 else {
            throw .tooManyRows(most: settings.maxRows)
        }
        let headers = MeterFormat.allCases.map { $0.columns.map { $0.lowercased() } }
        let table: CSVTable
        do { table = try CSVTable(bytes, headers: headers) } catch { throw .unknownFormat(error.description) }
        let format = MeterFormat.allCases[headers.firstIndex(where: table.has) ?? 0]
        var meter = ImportedMeter(format, hasRegister: table.has(["energy_wh"]), settings: settings)
        if format != .household {
            // Ten digits are seconds: as milliseconds they would be in the spring of 1970.
            let first = table.rows.first.flatMap { row in
                table.columns(meter.timeColumns).first.flatMap { Int64(row[$0]) }
            }
            meter.timeUnitMs = (1_000_000_000..<10_000_000_000).contains(first ?? 0) ? 1_000 : 1
        }
        // A replay moves the file to the present, so its times may be any.
        var limits = ReadingLimits()
        limits.earliestMs = 0
        var lines = LineReport(maxReported: settings.maxReportedLines)
        var samples: [MeterSample] = []
        for row in table.rows {
            do throws(ImportedMeter.Problem) {
                let earlier = samples.last.map { [0: $0.timestampMs] } ?? [:]
                let reading = try meter.reading(row, of: table, nowMs: .max / 2, after: earlier, limits: limits)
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

extension ImportedMeter {
    fileprivate init(_ format: MeterFormat, hasRegister: Bool, settings: ReplaySettings) {
        self.init()
        zone = settings.zone
        switch format {
        case .readings:
            break
        case .household:
            (floor, time, energy) = (0, Column("date+time"), nil)
            (power, current, voltage) = (Column("global_active_power"), Column("global_intensity"), Column("voltage"))
        case .floors:
            (floor, time, energy) = (0, Column("t_ms"), hasRegister ? Column("energy_wh:Wh", .energy) : nil)
            (power, current, nominalVoltage) = (Column("power_w:W", .power), Column("current_a"), settings.nominalVolt)
        }
    }
}

extension MeterSample {
    /// Completes a row with the register or the voltage that its format lacks.
    fileprivate init(
        _ reading: Reading, after last: MeterSample?, _ format: MeterFormat, _ meter: ImportedMeter,
        _ settings: ReplaySettings
    ) throws(ImportedMeter.Problem) {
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
