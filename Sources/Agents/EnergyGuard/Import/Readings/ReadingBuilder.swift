import ApplicationKit
import EnergyGuardRules

/// Turns the rows of one floor, in the order of time, into readings with a register.
struct ReadingBuilder: Sendable {
    /// What the power does between two samples.
    enum Samples: Sendable {
        /// It moves in a straight line, as that of a meter which is polled.
        case joined
        /// It is taken to do so, but the uneven times may be those of its changes.
        case unknown
        /// It stays until the next sample, for no longer than ``PowerStep`` allows.
        case held
        case heldAcrossGaps
    }

    /// What the rows hold.
    struct Conversion: Sendable {
        /// Nil for rows without energy and power.
        var form: ChannelMeaning.Form?
        var nominalVoltage: Double?
        var zone: CivilZone
        /// Set for energy and mean power of intervals.
        var intervals: IntervalCutter.Rule?
        /// Whether a negative interval or sample is export. Otherwise it is an error code.
        var isSigned = false
        /// Whether the export has values of its own, without which an interval's export is unknown.
        var hasExportColumn = false
        /// Whether the rows say nothing about drawn energy.
        var isExportOnly = false
        /// Whether import and export of the same time cancel out.
        var netsPhases = false
        var samples = Samples.joined

        /// Whether the builder makes the register.
        var isSummed: Bool { form != nil && form != .register }

        func warnings(about gaps: Gaps) -> [String] {
            let rows =
                intervals == nil ? "gaps of over \(PowerStep.gapMaxText) have no samples" : "intervals have no row"
            let counts = [
                (gaps.rows, rows), (gaps.drawn, "intervals have no consumption"),
                (gaps.exported, "intervals have no export"),
            ]
            return counts.filter { $0.0 > 0 }.map { "\($0) \($1): their energy is missing from the totals." }
        }
    }

    /// Counts what a file lacks.
    struct Gaps: Sendable {
        /// Intervals without a row, and longer times between samples of power.
        var rows = 0
        /// Intervals that have only the other direction.
        var drawn = 0
        var exported = 0
    }

    /// What has come of the rows.
    struct Output: Sendable {
        var readings: [Reading] = []
        /// Rows that are not readings.
        var problems: [(line: Int, reason: String)] = []
        var gaps = Gaps()
        /// The times without data, in milliseconds since 1970. The register stands still in them.
        var missing: [(flow: EnergyFlow, time: Range<Int64>)] = []
        /// The energy that samples of an unknown kind would add if each held until the next.
        var heldSurplusKwh = 0.0

        fileprivate mutating func addMissing(_ time: Range<Int64>) { missing += [(.drawn, time), (.exported, time)] }
    }

    private let conversion: Conversion
    private let limits = ReadingLimits()
    /// The lines that were last reported for one time. Two rows of a whole day have many.
    private var contradiction: [Int] = []
    private var cutter: IntervalCutter?
    private var kwh: Double
    private var exportedKwh: Double
    private var last: Reading?
    private var netting = PhaseNetting()
    /// The reading that is continued may be of a file, whose register is stored apart, so the first step repeats it.
    private var hasEmitted = false
    /// The last values of the counters that start again each day.
    private var counters: (kwh: Double?, exportedKwh: Double?)

    /// A summed register continues that of `newest`.
    init(_ conversion: Conversion, after newest: Reading? = nil) {
        self.conversion = conversion
        cutter = conversion.intervals.map { IntervalCutter($0, zone: conversion.zone) }
        (kwh, exportedKwh, last) = (newest?.registerKwh ?? 0, newest?.exportedKwh ?? 0, newest)
    }

    /// The time of the newest reading.
    var lastMs: Int64? {
        // The optimiser of Swift 6.3.1 crashes where it inlines this.
        @inline(never) get { last?.timestampMs }
    }

    /// Rounds to a milliwatt-hour, so that a sum has no more digits than its terms.
    static func rounded(_ value: Double) -> Double { abs(value) < 1e12 ? (value * 1e6).rounded() / 1e6 : value }

    mutating func add(_ row: MeterRow, nowMs: Int64, to output: inout Output) {
        guard row.contradictingLines.isEmpty else {
            let lines = Set([row.line] + row.contradictingLines).sorted()
            guard lines != contradiction else { return }
            contradiction = lines
            let reason =
                "lines \(lines[0]) and \(lines[lines.count - 1]) have the same time in \(conversion.zone.name) and different values"
            output.problems += lines.map { ($0, reason) }
            return
        }
        guard cutter == nil else {
            // A row that has only a voltage, say, is not an interval.
            guard
                row.reading.kwh ?? row.reading.exportedKwh != nil
                    || conversion.form == .meanPower && row.reading.kw ?? row.exportedKw != nil
            else { return }
            if let (row, interval) = cutter?.add(row) { addInterval(row, interval, nowMs: nowMs, to: &output) }
            return
        }
        var reading = row.reading
        if conversion.form == .instantPower, !conversion.isSigned, let kw = reading.kw, kw < 0 {
            return output.problems.append(
                (row.line, "its power of \(kw) kW is the file's only negative value, like an error code"))
        }
        if let exportedKw = row.exportedKw { reading.kw = Self.rounded((reading.kw ?? 0) - exportedKw) }
        guard !reading.isEmpty, isValid(reading, line: row.line, nowMs: nowMs, &output) else { return }
        if conversion.form == .instantPower { integrate(&reading, &output) }
        if conversion.form == .dailyCounter { count(&reading, &output) }
        emit(reading, to: &output)
    }

    /// Converts the rows that still wait for later ones.
    mutating func flush(nowMs: Int64, to output: inout Output) {
        while let (row, interval) = cutter?.cutNext() { addInterval(row, interval, nowMs: nowMs, to: &output) }
    }

    /// Emits a reading at the end of the interval, and one at its start if it follows no other.
    private mutating func addInterval(_ row: MeterRow, _ interval: Range<Int64>, nowMs: Int64, to output: inout Output)
    {
        let hours = Double(interval.count) / 3_600_000
        let isPower = conversion.form == .meanPower
        let values =
            isPower
            ? (row.reading.kw.map { $0 * hours }, row.exportedKw.map { $0 * hours })
            : (row.reading.kwh, row.reading.exportedKwh)
        let (drawn, fed) = (values.0 ?? 0, values.1 ?? 0)
        let lacksDrawn = values.0 == nil && !conversion.isExportOnly
        guard drawn >= 0 || conversion.isSigned else {
            return output.problems.append((row.line, "expected a usage of 0 kWh or more, found \(drawn)"))
        }
        guard interval.lowerBound >= lastMs ?? .min else {
            return output.problems.append((row.line, "its interval overlaps the one before"))
        }
        var reading = row.reading
        reading.kw =
            row.reading.kw.map { $0 - (row.exportedKw ?? 0) }
            ?? (lacksDrawn ? nil : Self.rounded((drawn - fed) / hours))
        (reading.kwh, reading.exportedKwh, reading.timestampMs) = (kwh + max(0, drawn), nil, interval.upperBound)
        guard isValid(reading, line: row.line, nowMs: nowMs, &output) else { return }
        if lastMs != interval.lowerBound || !hasEmitted {
            if let lastMs, case let count = (Int(interval.lowerBound - lastMs) + interval.count / 2) / interval.count,
                count > 0
            {
                output.gaps.rows += count
                output.addMissing(lastMs..<interval.lowerBound)
            }
            emit(withRegisters(reading, atMs: interval.lowerBound), to: &output)
        }
        if lacksDrawn {
            output.gaps.drawn += 1
            output.missing.append((.drawn, interval))
        } else if values.1 == nil, conversion.hasExportColumn {
            output.gaps.exported += 1
            output.missing.append((.exported, interval))
        }
        kwh += max(0, drawn)
        exportedKwh += fed + max(0, -drawn)
        emit(withRegisters(reading, atMs: interval.upperBound), to: &output)
    }

    private mutating func integrate(_ reading: inout Reading, _ output: inout Output) {
        if let last, let before = last.kw, let now = reading.kw ?? last.kw {
            let elapsedMs = reading.timestampMs - last.timestampMs
            let held = PowerStep(holdingKw: before, elapsedMs: elapsedMs)
            let toKw = conversion.samples == .held ? before : now
            if let step = conversion.samples == .heldAcrossGaps
                ? held : PowerStep(fromKw: before, toKw: toKw, elapsedMs: elapsedMs)
            {
                if conversion.samples == .unknown { output.heldSurplusKwh += held.drawnKwh - step.drawnKwh }
                if !hasEmitted { emit(last, to: &output) }
                (kwh, exportedKwh) = (kwh + step.drawnKwh, exportedKwh + step.exportedKwh)
            } else {
                output.gaps.rows += 1
                output.addMissing(last.timestampMs..<reading.timestampMs)
            }
            reading.kw = now
        }
        reading = withRegisters(reading, atMs: reading.timestampMs)
    }

    /// After a reset, a counter shows what was used since midnight. At any other time, a 0 is a fault.
    private mutating func count(_ reading: inout Reading, _ output: inout Output) {
        let mayRestart =
            lastMs.map { SeriesTraits.spansMidnight(from: $0, to: reading.timestampMs, zone: conversion.zone) } ?? true
        let midnightMs = ConsumptionPeriod.day.start(of: reading.timestampMs, zone: conversion.zone)
        if let lastMs, lastMs < ConsumptionPeriod.day.start(of: midnightMs - 1, zone: conversion.zone) {
            output.addMissing(lastMs..<midnightMs)
        }
        if let last, last.timestampMs < midnightMs, midnightMs < reading.timestampMs,
            reading.kwh ?? .infinity < counters.kwh ?? 0
        {
            emit(withRegisters(last, atMs: midnightMs), to: &output)
        }
        func step(to value: Double?, from counter: inout Double?) -> Double {
            guard let value, value > 0 || value == 0 && mayRestart else { return 0 }
            defer { counter = value }
            return counter.map { value >= $0 ? value - $0 : value } ?? 0
        }
        kwh += step(to: reading.kwh, from: &counters.kwh)
        exportedKwh += step(to: reading.exportedKwh, from: &counters.exportedKwh)
        reading = withRegisters(reading, atMs: reading.timestampMs)
    }

    private func withRegisters(_ reading: Reading, atMs ms: Int64) -> Reading {
        var reading = reading
        (reading.kwh, reading.exportedKwh, reading.timestampMs) = (
            Self.rounded(kwh), conversion.hasExportColumn || conversion.isSigned ? Self.rounded(exportedKwh) : nil, ms
        )
        return reading
    }

    private func isValid(_ reading: Reading, line: Int, nowMs: Int64, _ output: inout Output) -> Bool {
        let problems = reading.problems(nowMs: nowMs, limits: limits)
        if !problems.isEmpty { output.problems.append((line, problems.map(\.description).joined(separator: "; "))) }
        return problems.isEmpty
    }

    private mutating func emit(_ reading: Reading, to output: inout Output) {
        var reading = reading
        reading.volt = reading.volt ?? conversion.nominalVoltage
        if let kw = reading.kw { reading.fill(kw: kw) }
        (last, hasEmitted) = (reading, true)
        if conversion.netsPhases { netting.apply(to: &reading) }
        if conversion.isExportOnly { reading.kwh = nil }
        output.readings.append(reading)
    }
}

extension Reading {
    /// Sets the power, and derives the current of a meter that has a voltage but no current.
    mutating func fill(kw: Double) {
        self.kw = kw
        if amp == nil, let volt, phases.isEmpty { amp = volt > 0 ? kw * 1_000 / volt : 0 }
    }
}
