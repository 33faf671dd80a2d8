/// How a replay stamps its readings.
package enum ReplayStamps: String, CaseIterable, Sendable {
    /// The data's own steps, moved so that the last reading of the replay is stamped with the time it is made:
    /// stamps never lie in the future, always grow, and meet the clock at the end. A day of the file stays the same day of the week.
    case shifted

    /// The file's own times.
    case original
}

/// Why a replay cannot begin.
package enum MeterReplayError: Error, Equatable, CustomStringConvertible {
    /// The speed factor is out of range.
    case speed(Double, allowed: ClosedRange<Double>)
    /// The file names its floors and none of them was asked for, or none was asked for at all.
    case noFloors

    /// What was expected, what was found and what to do.
    package var description: String {
        switch self {
        case .speed(let speed, let allowed):
            "expected a speed factor from \(allowed.lowerBound) to \(allowed.upperBound), found \(speed)"
        case .noFloors: "no floor to replay: name floors, and for a file of readings such as are in the file"
        }
    }
}

/// Plays a meter file at a speed factor.
///
/// A file of one meter is given to all floors. The first floor has the file's own values; floor *k* has the series
/// later by *k* times the floor shift (the shifts repeat) and its power, current and energy times a factor of its
/// own, so that no two floors of sixty are alike. A file of readings keeps its floors, values and registers.
/// Readings keep the file's distances in time at any speed.
///
/// A replay that was stopped goes on where it was: it begins at the place whose stamps follow the newest reading there is.
package struct MeterReplay: Sendable {
    private struct Meter {
        let piano: Int
        let factor: Double
        var baseKwh: Double
    }

    /// Floors with the same shift, and where they are in the file.
    private struct Lane {
        let shiftMs: Int64
        var meters: [Meter] = []
        var sample = 0
        var meter = 0
    }

    private let samples: [MeterSample]
    private let keepsFloors: Bool
    private let initialKwh: Double
    private let speed: Double
    private let maxBatch: Int
    /// The time in the data at which the replay begins.
    private let beginMs: Int64
    private let startMs: Int64
    private let stampShiftMs: Int64
    private var lanes: [Lane]
    /// What is added to the registers in a file of readings, by floor, so that they never go back.
    private let raisedKwh: [Int: Double]

    /// Readings made so far.
    package private(set) var emitted = 0

    /// Readings in all.
    package let total: Int

    /// A replay that begins at `startMs` (ms since 1970).
    ///
    /// `registersKwh` are the registers of meters that have run before, and `newestMs` is the stamp of their newest reading:
    /// they go on from there. `speed` 60 makes an hour of data pass in a minute.
    package init(
        series: MeterSeries, floors: [Int], registersKwh: [Int: Double] = [:], newestMs: Int64? = nil, startMs: Int64,
        speed: Double, stamps: ReplayStamps = .shifted, settings: ReplaySettings = ReplaySettings()
    ) throws(MeterReplayError) {
        guard settings.speeds.contains(speed) else { throw .speed(speed, allowed: settings.speeds) }
        self.speed = speed
        self.startMs = startMs
        let series = stamps == .shifted ? series.ending(atWeekTimeOf: startMs + Int64(series.spanMs / speed)) : series
        maxBatch = max(1, settings.maxBatch)
        keepsFloors = series.format == .readings
        initialKwh = series.initialKwh
        if keepsFloors {
            let wanted = Set(floors)
            samples =
                floors.isEmpty
                ? series.samples : series.samples.filter { sample in sample.piano.map(wanted.contains) ?? false }
            lanes = [Lane(shiftMs: 0, meters: [Meter(piano: 0, factor: 1, baseKwh: 0)])]
        } else {
            samples = series.samples
            let factors = settings.floorFactors.isEmpty ? [1] : settings.floorFactors
            let count = max(1, min(settings.floorShifts, floors.count))
            lanes = (0..<count).map { Lane(shiftMs: Int64($0) * settings.floorShiftMs) }
            for (number, piano) in floors.enumerated() {
                lanes[number % count].meters.append(
                    Meter(
                        piano: piano, factor: factors[number % factors.count],
                        baseKwh: registersKwh[piano] ?? settings.initialKwh))
            }
        }
        guard let first = samples.first, let last = samples.last, lanes.contains(where: { !$0.meters.isEmpty }) else {
            throw .noFloors
        }
        let endMs = last.timestampMs + (lanes.last?.shiftMs ?? 0)
        var durationMs = endMs - first.timestampMs
        if stamps == .shifted, speed > 1, let newestMs, newestMs < startMs {
            // The stamps of a replay that is so much shorter begin behind the newest reading.
            durationMs = min(durationMs, Int64(Double(startMs - newestMs - 1) * speed / (speed - 1)))
        }
        beginMs = endMs - durationMs
        for index in lanes.indices {
            let fromMs = beginMs - lanes[index].shiftMs
            let sample = samples.firstIndex { $0.timestampMs >= fromMs } ?? samples.count
            lanes[index].sample = sample
            guard sample > 0 else { continue }
            // The registers have what was used until then.
            for meter in lanes[index].meters.indices {
                let usedKwh = lanes[index].meters[meter].factor * (samples[sample - 1].kwh - initialKwh)
                lanes[index].meters[meter].baseKwh -= usedKwh
            }
        }
        let sampleCount = samples.count
        total = lanes.reduce(0) { $0 + (sampleCount - $1.sample) * $1.meters.count }
        raisedKwh = keepsFloors ? Self.raises(of: samples[lanes[0].sample...], to: registersKwh) : [:]
        switch stamps {
        case .original: stampShiftMs = 0
        case .shifted:
            // At wall time x / speed after the start the stamp is x - duration · (1 - 1 / speed) after the start.
            let lead = Double(durationMs) * (1 - 1 / speed)
            stampShiftMs = startMs - Int64(max(0, lead).rounded(.up)) - beginMs
        }
    }

    /// What has to be added to the registers of each floor so that they go on from where they are.
    private static func raises(of samples: ArraySlice<MeterSample>, to registersKwh: [Int: Double]) -> [Int: Double] {
        var raises: [Int: Double] = [:]
        for sample in samples {
            guard let piano = sample.piano, raises[piano] == nil else { continue }
            raises[piano] = max(0, (registersKwh[piano] ?? 0) - sample.kwh)
        }
        return raises
    }

    /// When the next reading is due, ms since 1970; nil when the file has ended.
    package var nextDueMs: Int64? {
        nextLane.map { dueMs(lane: $0) }
    }

    /// The readings due by `nowMs`, in order of time, at most one batch of them.
    package mutating func handle(nowMs: Int64) -> [Reading] {
        var readings: [Reading] = []
        while readings.count < maxBatch, let lane = nextLane, dueMs(lane: lane) <= nowMs {
            readings.append(makeReading(lane: lane))
        }
        emitted += readings.count
        return readings
    }

    /// The stamp of the first reading, ms since 1970.
    package var firstStampMs: Int64 { beginMs + stampShiftMs }

    private var nextLane: Int? {
        var best: (lane: Int, ms: Int64)?
        for (index, lane) in lanes.enumerated() where lane.sample < samples.count {
            let ms = samples[lane.sample].timestampMs + lane.shiftMs
            if let found = best, found.ms <= ms { continue }
            best = (index, ms)
        }
        return best?.lane
    }

    private func dueMs(lane: Int) -> Int64 {
        let dataMs = samples[lanes[lane].sample].timestampMs + lanes[lane].shiftMs - beginMs
        return startMs + Int64((Double(dataMs) / speed).rounded(.up))
    }

    private mutating func makeReading(lane: Int) -> Reading {
        let sample = samples[lanes[lane].sample]
        let meter = lanes[lane].meters[lanes[lane].meter]
        let stamp = sample.timestampMs + lanes[lane].shiftMs + stampShiftMs
        lanes[lane].meter += 1
        if lanes[lane].meter == lanes[lane].meters.count {
            lanes[lane].meter = 0
            lanes[lane].sample += 1
        }
        if keepsFloors, let piano = sample.piano {
            return Reading(
                piano: piano, kwh: rounded(sample.kwh + (raisedKwh[piano] ?? 0), 1_000_000), kw: sample.kw,
                amp: sample.amp, volt: sample.volt, timestampMs: stamp)
        }
        return Reading(
            piano: meter.piano, kwh: rounded(meter.baseKwh + meter.factor * (sample.kwh - initialKwh), 1_000_000),
            kw: sample.kw.map { rounded(meter.factor * $0, 1_000) },
            amp: sample.amp.map { rounded(meter.factor * $0, 1_000) },
            volt: sample.volt.map { rounded($0, 100) }, timestampMs: stamp)
    }
}
