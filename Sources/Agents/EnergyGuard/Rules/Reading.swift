package import JSON

/// What one floor's meter reports at one moment. A value that the meter does not report is nil.
package struct Reading: Equatable, Sendable {
    /// The values of one phase, in the units of the reading's own.
    package struct Phase: Equatable, Sendable {
        /// Active power, kW.
        package var kw: Double?
        /// Current, A.
        package var amp: Double?
        /// Voltage, V.
        package var volt: Double?

        /// Creates a phase from the values that are known.
        package init(kw: Double? = nil, amp: Double? = nil, volt: Double? = nil) {
            (self.kw, self.amp, self.volt) = (kw, amp, volt)
        }
    }

    /// The most phases that a meter has.
    package static let phasesMax = 3

    /// The floor (`piano`).
    package var piano: Int

    /// The register of imported energy, kWh (`sensore1_kwh`). A negative value is the meter's error code.
    package var kwh: Double?

    /// The register of exported energy, kWh (`exported_kwh`).
    package var exportedKwh: Double?

    /// Active power, kW, negative while the floor exports (`sensore2_kw`).
    package var kw: Double?

    /// Current, A (`sensore3_corrente`).
    package var amp: Double?

    /// Voltage, V (`sensore3_tensione`).
    package var volt: Double?

    /// The phases from L1 on; empty if the meter reports only totals.
    package var phases: [Phase]

    /// When it was measured, ms since 1970 UTC (`timestamp`).
    package var timestampMs: Int64

    /// Creates a reading without checking it; see ``problems(nowMs:limits:)``.
    ///
    /// A missing total is derived from the phases. The power is their sum if each has one. The current is the largest, because
    /// fuses and limits apply to one conductor. The voltage is their mean.
    package init(
        piano: Int, kwh: Double? = nil, exportedKwh: Double? = nil, kw: Double? = nil, amp: Double? = nil,
        volt: Double? = nil, phases: [Phase] = [], timestampMs: Int64
    ) {
        (self.piano, self.timestampMs, self.phases) = (piano, timestampMs, phases)
        (self.kwh, self.exportedKwh, self.kw, self.amp, self.volt) = (kwh, exportedKwh, kw, amp, volt)
        guard !phases.isEmpty else { return }
        let (powers, voltages) = (phases.compactMap(\.kw), phases.compactMap(\.volt))
        if kw == nil, powers.count == phases.count { self.kw = rounded(powers.reduce(0, +), 1e6) }
        if amp == nil { self.amp = phases.compactMap(\.amp).max { abs($0) < abs($1) } }
        if volt == nil, !voltages.isEmpty { self.volt = rounded(voltages.reduce(0, +) / Double(voltages.count), 1e3) }
    }

    /// Whether the register shows an error code. The other values count all the same.
    package var hasRegisterError: Bool { kwh.map { $0 < 0 } ?? false }

    /// The register of imported energy, kWh; nil if it is missing or shows an error code.
    package var registerKwh: Double? { hasRegisterError ? nil : kwh }

    /// Whether the reading has a register, a power, a current and a voltage, as release 0.1.0 requires.
    package var isComplete: Bool { kwh != nil && kw != nil && amp != nil && volt != nil }

    /// Whether the reading has no value at all.
    package var isEmpty: Bool {
        kwh == nil && exportedKwh == nil && kw == nil && amp == nil && volt == nil
            && phases.allSatisfy { $0 == Phase() }
    }

    /// Every field that cannot be accepted, in the order of the document; empty when the reading is good.
    ///
    /// `nowMs` is the receiver's clock, ms since 1970.
    package func problems(nowMs: Int64, limits: ReadingLimits) -> [FieldError] {
        var problems: [FieldError] = []
        func check(_ value: Double?, _ range: ClosedRange<Double>, _ field: String, _ unit: String) {
            guard let value, let problem = FieldError.ofNumber(value, in: range, field: field, unit: unit) else {
                return
            }
            problems.append(problem)
        }
        if !limits.floors.contains(piano) {
            let range = "\(limits.floors.lowerBound) to \(limits.floors.upperBound)"
            problems.append(FieldError(field: "piano", detail: "expected a floor from \(range), found \(piano)"))
        }
        if isEmpty {
            problems.append(
                FieldError(
                    field: "reading", detail: "has no value; expected kwh, exported_kwh, kw, amps, volts or phases"))
        }
        check(kwh, limits.register, "sensore1_kwh", "kWh")
        check(kw, limits.kw, "sensore2_kw", "kW")
        check(amp, limits.amp, "sensore3_corrente", "A")
        check(volt, limits.volt, "sensore3_tensione", "V")
        check(exportedKwh, limits.kwh, "exported_kwh", "kWh")
        if phases.count > Self.phasesMax {
            problems.append(
                FieldError(
                    field: "phases", detail: "expected at most \(Self.phasesMax) phases, found \(phases.count)"))
        }
        for (index, phase) in phases.prefix(Self.phasesMax).enumerated() {
            check(phase.kw, limits.kw, "phases[\(index)].kw", "kW")
            check(phase.amp, limits.amp, "phases[\(index)].amps", "A")
            check(phase.volt, limits.volt, "phases[\(index)].volts", "V")
        }
        if timestampMs < limits.earliestMs {
            problems.append(
                FieldError(field: "timestamp", detail: "is before 2000: has the meter lost its clock?"))
        } else if timestampMs > limits.latestMs(nowMs: nowMs) {
            let ahead = (timestampMs - nowMs) / 1_000
            let most = limits.futureToleranceMs / 1_000
            problems.append(
                FieldError(field: "timestamp", detail: "is \(ahead) s in the future, at most \(most) s are accepted"))
        }
        return problems
    }
}

extension ReadingLimits {
    /// The latest acceptable time of a reading at `nowMs`, ms since 1970.
    package func latestMs(nowMs: Int64) -> Int64 {
        nowMs.addingReportingOverflow(futureToleranceMs).partialValue
    }
}
