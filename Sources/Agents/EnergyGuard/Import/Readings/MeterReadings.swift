package import EnergyGuardRules
import Tables

/// The readings of a file: floor after floor, and each floor's in strictly ascending time.
package struct MeterReadings: Sendable {
    private static let batchMax = 1_000

    private let recording: Recording
    private let plan: MeterPlan
    private let nowMs: Int64
    private var floors: ArraySlice<Int>
    private var rows: MeterRows?
    private var builder: ReadingBuilder
    private var meanPower: MeanPower?
    private var waiting: ArraySlice<Reading> = []

    /// The lines that were skipped so far, with those of reading the file.
    private(set) var findings: Findings
    private(set) var gaps = ReadingBuilder.Gaps()
    /// By floor.
    private(set) var missing: [Int: MissingTimes] = [:]
    /// See ``ReadingBuilder/Output/heldSurplusKwh``.
    private(set) var heldSurplusKwh = 0.0

    init(_ recording: Recording, plan: MeterPlan, findings: Findings, nowMs: Int64) {
        (self.recording, self.plan, self.findings, self.nowMs) = (recording, plan, findings, nowMs)
        floors = recording.floors[...]
        builder = ReadingBuilder(plan.conversion)
    }

    /// Whether the readings' power is computed from their register, and so is no evidence for it.
    var derivesPower: Bool {
        !plan.inputs.contains { $0.target == .power } && !plan.conversion.isExportOnly && plan.conversion.form != nil
            && plan.conversion.intervals == nil
    }

    /// Returns up to 1,000 valid readings of one floor; nil at the end. It throws only if the temporary file cannot be read.
    package mutating func next() throws(MeterFileRefusal) -> [Reading]? {
        while waiting.isEmpty, rows != nil || !floors.isEmpty {
            do { try convertRows() } catch { throw MeterFileRefusal(wrapping: error) }
        }
        defer { waiting = waiting.dropFirst(Self.batchMax) }
        return waiting.isEmpty ? nil : Array(waiting.prefix(Self.batchMax))
    }

    private mutating func convertRows() throws(FileProblem) {
        if rows == nil, let floor = floors.popFirst() {
            rows = try MeterRows(floor: floor, of: recording, plan: plan)
            builder = ReadingBuilder(plan.conversion)
            meanPower = derivesPower ? MeanPower() : nil
        }
        var output = ReadingBuilder.Output(gaps: gaps)
        while rows != nil, output.readings.count + output.problems.count < Self.batchMax {
            if var row = try rows?.next() {
                checkRegister(&row)
                builder.add(row, nowMs: nowMs, to: &output)
            } else {
                builder.flush(nowMs: nowMs, to: &output)
                rows = nil
            }
        }
        for problem in output.problems { findings.skip(line: problem.line, problem.reason) }
        gaps = output.gaps
        heldSurplusKwh += output.heldSurplusKwh
        if let floor = output.readings.first?.piano {
            for (flow, gap) in output.missing { missing[floor, default: MissingTimes()].add(gap, of: flow) }
        }
        waiting = (meanPower?.filled(output.readings) ?? output.readings)[...]
    }

    /// A missing register becomes the error code -1.
    private mutating func checkRegister(_ row: inout MeterRow) {
        guard plan.conversion.form == .register,
            row.reading.hasRegisterError || plan.expectsRegister && row.reading.kwh == nil
        else { return }
        row.reading.kwh = row.reading.kwh ?? -1
        findings.addWithoutRegister(line: row.line)
    }
}
