import JSON

/// What one reading says about each metric: the reading's values and the register's increase since the one before.
package struct Observation: Equatable, Sendable {
    /// Time of the reading, ms since 1970 UTC.
    package let timestampMs: Int64

    /// Power, kW.
    package let kw: Double?

    /// Current, A.
    package let amp: Double?

    /// Voltage, V.
    package let volt: Double?

    /// Increase of the register in the usual time between readings, kWh; nil for a floor's first reading and while the register
    /// is in doubt.
    package let dkwh: Double?

    /// Energy used since the floor's first reading, kWh.
    package let usedKwh: Double

    /// Whether the calendar marked its day when it was evaluated. Holidays are not learned.
    package var isHoliday = false

    /// Whether the meter's register of export shows that a generator is behind it.
    fileprivate(set) var hasExported = false

    /// A new meter may show a few kWh of export from its calibration.
    private static let exportedKwhMin = 10.0

    /// Differences of decimal numbers are rounded to a microwatt-hour: the rest is noise, and would be half of what is stored.
    private static let partsOfKwh = 1e9

    /// What `reading` says at its time `atMs`, with the energy since the one before. The energy is given for the floor's usual
    /// time between readings, `usualMs`: after an outage it is not six hours' worth.
    package init(_ reading: Reading, atMs: Int64, step: EnergyRegister.Step?, usualMs: Int64?, usedKwh: Double) {
        self.usedKwh = rounded(usedKwh, Self.partsOfKwh)
        timestampMs = atMs
        kw = reading.kw
        hasExported = reading.exportedKwh ?? 0 >= Self.exportedKwhMin
        amp = reading.amp
        volt = reading.volt
        dkwh = step.map { step in
            let countedMs = min(step.elapsedMs, usualMs ?? step.elapsedMs)
            let share = countedMs < step.elapsedMs ? Double(countedMs) / Double(step.elapsedMs) : 1
            return rounded(step.kwh * share, Self.partsOfKwh)
        }
    }

    /// The value of one metric, in its unit; nil when the reading says nothing about it.
    package subscript(metric: Metric) -> Double? {
        switch metric {
        case .kw: kw
        case .amp: amp
        case .volt: volt
        case .dkwh: dkwh
        }
    }

    fileprivate static let numberCount = 6

    /// Goes on from stored numbers; nil when they are no observation.
    fileprivate init?(_ numbers: [Double]) {
        guard numbers.count == Self.numberCount, let timestampMs = Int64(exactly: numbers[0]),
            timestampMs.magnitude < 1 << 53, !numbers.contains(where: { $0.isInfinite }),
            !numbers[5].isNaN
        else { return nil }
        self.timestampMs = timestampMs
        func known(_ index: Int) -> Double? { numbers[index].isNaN ? nil : numbers[index] }
        (kw, amp, volt, dkwh, usedKwh) = (known(1), known(2), known(3), known(4), numbers[5])
    }
}

/// Observations that are not learned yet, oldest first, in the form in which a floor's state is stored.
package struct ObservationList: Equatable, Sendable, Codable {
    /// At least one.
    package let observations: [Observation]

    /// A list; nil when nothing waits.
    package init?(_ observations: [Observation]) {
        guard !observations.isEmpty else { return nil }
        self.observations = observations
    }

    private enum CodingKeys: String, CodingKey {
        case series, holidays, exports
    }

    /// Writes six series: time in ms since 1970, kW, A, V, kWh since the one before, and kWh used. NaN is unknown.
    /// `holidays` lists the positions of observations on holidays; release 0.1.0 ignores it, and learns them. Likewise
    /// `exports` lists those with ``Observation/hasExported``, which releases before 0.6.0 ignore.
    package func encode(to encoder: any Encoder) throws {
        let series: [[Double]] = [
            observations.map { Double($0.timestampMs) }, observations.map { $0.kw ?? .nan },
            observations.map { $0.amp ?? .nan },
            observations.map { $0.volt ?? .nan }, observations.map { $0.dkwh ?? .nan }, observations.map(\.usedKwh),
        ]
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(PackedSeries(series), forKey: .series)
        let holidays = observations.indices.filter { observations[$0].isHoliday }
        if !holidays.isEmpty { try container.encode(holidays, forKey: .holidays) }
        let exports = observations.indices.filter { observations[$0].hasExported }
        if !exports.isEmpty { try container.encode(exports, forKey: .exports) }
    }

    /// Reads them; what is no observation is refused.
    package init(from decoder: any Decoder) throws {
        let container = try? decoder.container(keyedBy: CodingKeys.self)
        let holidays = Set(try container?.decodeIfPresent([Int].self, forKey: .holidays) ?? [])
        let exports = Set(try container?.decodeIfPresent([Int].self, forKey: .exports) ?? [])
        observations = try Self.rows(from: decoder).enumerated().map { position, numbers in
            guard var observation = Observation(numbers) else {
                throw DecodingError.dataCorrupted(
                    DecodingError.Context(
                        codingPath: decoder.codingPath,
                        debugDescription: "expected \(Observation.numberCount) numbers of each observation"))
            }
            observation.isHoliday = holidays.contains(position)
            observation.hasExported = exports.contains(position)
            return observation
        }
    }

    private static func rows(from decoder: any Decoder) throws -> [[Double]] {
        guard let container = try? decoder.container(keyedBy: CodingKeys.self) else {
            // Earlier detectors wrote one observation after the other.
            let numbers = try PackedNumbers<Double>(from: decoder).values
            return stride(from: 0, to: numbers.count, by: Observation.numberCount).map {
                Array(numbers[$0...].prefix(Observation.numberCount))
            }
        }
        let series = try container.decode(PackedSeries.self, forKey: .series).series
        return (series.first ?? []).indices.map { row in series.map { $0[row] } }
    }
}
