import EnergyGuardRules
import Wire

/// What was understood of a file: the preview of the command and of the page.
package struct MeterFileSummary: Encodable, Sendable {
    /// The energy of one day in the building's zone.
    package struct Day: Encodable, Sendable {
        private enum CodingKeys: String, CodingKey {
            case date, kwh, missing
            case exportedKwh = "exported_kwh"
        }

        /// As in `2026-11-16`.
        package var date: String
        package var kwh: Double
        /// Nil if the file has no export on this day.
        package var exportedKwh: Double?
        /// True if the file has no consumption on this day, so that `kwh` says nothing.
        package var missing: Bool?
    }

    /// The readings of one floor.
    package struct Floor: Encodable, Sendable {
        private enum CodingKeys: String, CodingKey {
            case floor, readings, from, to, kwh, days
            case isSummed = "is_summed"
            case exportedKwh = "exported_kwh"
        }

        package var floor: Int
        package var readings = 0
        /// The time of the first reading.
        package var fromMs: Int64
        /// The time of the last reading.
        package var toMs: Int64
        /// Whether the readings' registers count from 0, because the file has none.
        package var isSummed: Bool
        /// Whether the register is the integral of samples of power.
        package var isFromPower: Bool
        package var kwh = 0.0
        /// Nil if the file has no export.
        package var exportedKwh: Double?
        package var days: [Day] = []

        /// Writes the times in RFC 3339.
        package func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(floor, forKey: .floor)
            try container.encode(readings, forKey: .readings)
            try container.encode(EnergyTime.text(fromMs), forKey: .from)
            try container.encode(EnergyTime.text(toMs), forKey: .to)
            try container.encode(isSummed, forKey: .isSummed)
            try container.encode(kwh, forKey: .kwh)
            try container.encodeIfPresent(exportedKwh, forKey: .exportedKwh)
            try container.encode(days, forKey: .days)
        }
    }

    private enum CodingKeys: String, CodingKey {
        case understood, warnings, floors, skipped, unused
        case withoutRegister = "without_register"
    }

    /// Sentences, which quote the file.
    package var understood: [String] = []
    /// Assumptions, and the first skipped lines.
    package var warnings: [String] = []
    package var floors: [Floor] = []
    /// The columns of changing numbers that are not used, each with its total and the option that makes it the consumption.
    package var unused: [MeterFileRefusal.Choice] = []
    /// Whether the energy depends on what the power did between its samples.
    var isEstimated = false
    /// The lines that are not readings.
    package var skipped = 0
    /// The readings whose register is missing or shows an error code.
    package var withoutRegister = 0
    /// See ``MeterReadings/missing``.
    var missing: [Int: MissingTimes] = [:]
}

extension MeterFileSummary {
    /// Joined and held samples may differ by this share of the energy, which then still counts as measured.
    private static let integrationShareMax = 0.03

    /// The drawn energy of all floors.
    var kwh: Double { floors.map(\.kwh).reduce(0, +) }

    /// The energy of all floors in a few words.
    var totals: String {
        let exported = floors.compactMap(\.exportedKwh).reduce(0, +)
        return "\(kwh.thousandths) kWh"
            + (exported > 0 ? ", \(exported.thousandths) kWh exported" : "")
    }

    /// Converts all rows once. `progress` receives the time of the latest reading.
    init(_ readings: MeterReadings, conversion: ReadingBuilder.Conversion, progress: (Reading) throws -> Void) throws {
        var readings = readings
        let derivesPower = readings.derivesPower
        var batch = try readings.next()
        while let first = batch?.first {
            var floor = Floor(
                floor: first.piano, fromMs: first.timestampMs, toMs: first.timestampMs, isSummed: conversion.isSummed,
                isFromPower: conversion.form == .instantPower)
            var energy = DailyEnergy(zone: conversion.zone, isSummed: conversion.isSummed)
            while let some = batch, let last = some.last, last.piano == floor.floor {
                for var reading in some {
                    if derivesPower { reading.kw = nil }
                    energy.add(reading)
                }
                (floor.readings, floor.toMs) = (floor.readings + some.count, last.timestampMs)
                try progress(last)
                batch = try readings.next()
            }
            energy.finish()
            floor.setDays(energy.days, missing: readings.missing[floor.floor] ?? MissingTimes(), zone: conversion.zone)
            if let (count, firstMs) = energy.doubts, warnings.count < Findings.namedMax {
                warnings.append(
                    "The register of floor \(floor.floor) falls, jumps or stalls in \(count) of its quarter hours, first at "
                        + "\(EnergyTime.text(firstMs, zone: conversion.zone)). The building's report lists them for review."
                )
            }
            floors.append(floor)
        }
        (understood, warnings) = (readings.findings.understood, readings.findings.warnings + warnings)
        (missing, unused) = (readings.missing, readings.findings.unused)
        isEstimated = abs(readings.heldSurplusKwh) > max(0.001, Self.integrationShareMax * kwh)
        if isEstimated {
            warnings.append(
                "The energy is an estimate. Samples are joined by straight lines; if each holds until the next, it is \((kwh + readings.heldSurplusKwh).thousandths) kWh."
            )
        }
        (skipped, withoutRegister) = (readings.findings.skipped, readings.findings.withoutRegister)
        if skipped > Findings.namedMax {
            warnings.append("\(skipped) lines are skipped in all, and their energy may be missing from the totals.")
        }
        warnings += conversion.warnings(about: readings.gaps)
        guard floors.isEmpty else { return }
        throw MeterFileRefusal(
            "no row is a valid reading" + (readings.findings.firstSkipped.map { ", such as \($0)" } ?? ""))
    }
}

extension MeterFileSummary.Floor {
    fileprivate mutating func setDays(_ energy: [EnergyFlow: [Int64: Double]], missing: MissingTimes, zone: CivilZone) {
        let (drawn, exported) = (energy[.drawn] ?? [:], energy[.exported] ?? [:])
        let sorted = drawn.merging(exported.mapValues { _ in 0 }) { kwh, _ in kwh }.sorted { $0.key < $1.key }
        days = sorted.map { day, kwh in
            let time =
                (ConsumptionPeriod.begin(ofDay: day, zone: zone)..<ConsumptionPeriod.begin(ofDay: day + 1, zone: zone))
                .clamped(to: fromMs..<toMs)
            return MeterFileSummary.Day(
                date: String(EnergyTime.text(day * CivilTime.dayMs).prefix(10)), kwh: kwh.thousandths,
                exportedKwh: missing.covers(time, of: .exported) ? nil : exported[day].map(\.thousandths),
                missing: missing.covers(time, of: .drawn) ? true : nil)
        }
        kwh = sorted.reduce(0) { $0 + $1.value }.thousandths
        exportedKwh = exported.isEmpty ? nil : exported.values.sorted().reduce(0, +).thousandths
    }
}
