import EnergyGuardRules
import Tables

/// The values of one floor at one time, in the units of a reading. Its energy may still be that of an interval.
struct MeterRow: Sendable {
    var reading: Reading
    /// Power that is fed in, where the file has it apart from the power that is drawn.
    var exportedKw: Double?
    /// The length of the interval that starts at the row's time, if the file states it.
    var lengthMs: Int64?
    var line: Int
    /// Other lines that give the same interval another energy.
    var contradictingLines: [Int] = []

    var ms: Int64 { reading.timestampMs }
}

/// Joins the series of one floor by time.
struct MeterRows: Sendable {
    private struct Source: Sendable {
        let input: MeterPlan.Input
        /// See ``BlankRule/requiredChannels``.
        let isRequired: Bool
        var cursor: FinestCursor
        var head: SeriesPoint?
        var lastValue: Double?
    }

    private let floor: Int
    private let plan: MeterPlan
    private var sources: [Source] = []
    private var lastMs = Int64.min
    /// The values from which the energy is computed.
    private var counted: [MeterPlan.Input.Target] {
        [.meanPower, .instantPower].contains(plan.conversion.form)
            ? [.power, .exportedPower] : [.energy, .exportedEnergy]
    }

    init(floor: Int, of recording: Recording, plan: MeterPlan) throws(FileProblem) {
        (self.floor, self.plan) = (floor, plan)
        for input in plan.inputs {
            guard var cursor = recording.cursor(channel: input.channel, floor: floor) else { continue }
            let head = try cursor.next()
            sources.append(
                Source(
                    input: input, isRequired: plan.blanks?.requiredChannels.contains(input.channel) == true,
                    cursor: cursor, head: head))
        }
    }

    /// Returns the rows in strictly ascending time. A second row of one time follows a millisecond later.
    mutating func next() throws(FileProblem) -> MeterRow? {
        var earliest: Int64?
        for index in sources.indices { if let ms = sources[index].head?.ms, ms < earliest ?? .max { earliest = ms } }
        guard let ms = earliest else { return nil }
        lastMs = max(lastMs + 1, plan.roundsTimesUp ? SeriesTraits.roundedUp(ms) : ms)
        var row = MeterRow(reading: Reading(piano: floor, timestampMs: lastMs), line: 0)
        var lacking: [MeterPlan.Input.Target] = []
        for index in sources.indices {
            guard let point = sources[index].head, point.ms == ms else {
                if sources[index].isRequired { lacking.append(sources[index].input.target) }
                continue
            }
            sources[index].head = try sources[index].cursor.next()
            var sum = point.value
            while let other = sources[index].head, other.ms == ms, other.value == point.value || plan.sameTime != nil {
                let target = sources[index].input.target
                if plan.sameTime == .add {
                    if target != .voltage { sum += other.value }
                } else if other.value != point.value, counted.contains(target),
                    row.contradictingLines.last != Int(other.line)
                {
                    row.contradictingLines.append(Int(other.line))
                }
                sources[index].head = try sources[index].cursor.next()
            }
            let value = sum / sources[index].input.divisor
            sources[index].lastValue = value
            (row.lengthMs, row.line) = (row.lengthMs ?? point.lengthMs, Int(point.line))
            Self.add(value, for: sources[index].input, to: &row)
        }
        if plan.conversion.form != .usage {
            if row.reading.kwh != nil { row.reading.kwh = register(.energy) }
            if row.reading.exportedKwh != nil {
                row.reading.exportedKwh = register(.exportedEnergy).flatMap { $0 < 0 ? nil : $0 }
            }
        }
        // A register beside an interval is read at its end.
        if plan.conversion.intervals == nil { row.reading.timestampMs += row.lengthMs ?? 0 }
        let sums = row.reading
        row.reading = Reading(
            piano: floor, kwh: sums.kwh, exportedKwh: sums.exportedKwh, kw: sums.kw, amp: sums.amp, volt: sums.volt,
            phases: sums.phases,
            timestampMs: sums.timestampMs)
        if let blanks = plan.blanks { complete(&row, lacking: lacking, by: blanks) }
        return row
    }

    /// Makes a direction unknown if a required part lacks, and 0 where the file leaves out its zeros.
    private func complete(_ row: inout MeterRow, lacking: [MeterPlan.Input.Target], by rule: BlankRule) {
        let isPower = plan.conversion.form == .meanPower
        var (drawn, fed) = isPower ? (row.reading.kw, row.exportedKw) : (row.reading.kwh, row.reading.exportedKwh)
        guard drawn == nil || fed == nil && plan.conversion.hasExportColumn || !lacking.isEmpty else { return }
        if lacking.contains(isPower ? .power : .energy) {
            drawn = nil
        } else if drawn == nil, fed ?? 0 > 0, rule.zeroTimes[.drawn]?.contains(row.ms) == true {
            drawn = 0
        }
        if lacking.contains(isPower ? .exportedPower : .exportedEnergy) {
            fed = nil
        } else if fed == nil, drawn != nil, rule.zeroTimes[.exported]?.contains(row.ms) == true {
            fed = 0
        }
        if isPower {
            (row.reading.kw, row.exportedKw) = (drawn, fed)
        } else {
            (row.reading.kwh, row.reading.exportedKwh) = (drawn, fed)
        }
    }

    /// The sum of the latest value of each part, which may report at different times; nil until all have. An error code passes through.
    private func register(_ target: MeterPlan.Input.Target) -> Double? {
        var sum = 0.0
        for index in sources.indices where sources[index].input.target == target {
            guard let value = sources[index].lastValue else { return nil }
            guard value >= 0 else { return value }
            sum = sum == 0 ? value : ReadingBuilder.rounded(sum + value)
        }
        return sum
    }

    private static func add(_ value: Double, for input: MeterPlan.Input, to row: inout MeterRow) {
        func add(to sum: inout Double?, _ value: Double = value) {
            sum = sum.map { ReadingBuilder.rounded($0 + value) } ?? value
        }
        if let phase = input.phase {
            while row.reading.phases.count <= phase { row.reading.phases.append(Reading.Phase()) }
            let keyPath: WritableKeyPath<Reading.Phase, Double?> =
                input.target == .power ? \.kw : input.target == .current ? \.amp : \.volt
            row.reading.phases[phase][keyPath: keyPath] = value
            return
        }
        switch input.target {
        case .energy: add(to: &row.reading.kwh)
        // Some files write export as negative numbers.
        case .exportedEnergy: add(to: &row.reading.exportedKwh, abs(value))
        case .exportedPower: add(to: &row.exportedKw, abs(value))
        case .power: add(to: &row.reading.kw)
        case .current: add(to: &row.reading.amp)
        case .voltage: add(to: &row.reading.volt)
        }
    }
}
