import Wire

/// One row of a meter file in common units.
package struct MeterSample: Equatable, Sendable {
    /// The floor, in files that name it.
    package var piano: Int?
    /// Time of the row, ms since 1970 UTC.
    package var timestampMs: Int64
    /// Active power, kW.
    package var kw: Double?
    /// Current, A.
    package var amp: Double?
    /// Voltage, V; derived in the format ``MeterFormat/floors``.
    package var volt: Double?
    /// The register, kWh: the file's own, or the energy summed up since its beginning.
    package var kwh: Double

    /// Takes a reading's values, and with `namesFloor` its floor; nil unless it has a register without an error code.
    package init?(_ reading: Reading, namesFloor: Bool) {
        guard let kwh = reading.registerKwh else { return nil }
        piano = namesFloor ? reading.piano : nil
        (timestampMs, kw, amp, volt, self.kwh) = (reading.timestampMs, reading.kw, reading.amp, reading.volt, kwh)
    }
}

/// A meter file read into memory, in the order of time.
package struct MeterSeries: Equatable, Sendable {
    /// The file's format; nil for any other file of one meter that an import reads. One that names its floors counts as
    /// ``MeterFormat/readings``.
    package let format: MeterFormat?

    /// Its usable rows; never empty.
    package let samples: [MeterSample]

    /// The lines that could not be used.
    package let lines: LineReport

    /// What an import would warn of, for a file whose columns are inferred.
    package var warnings: [String] = []

    /// The register before the first row, kWh: energies are counted from here.
    package let initialKwh: Double

    /// The energy of the whole file in kWh, for files of one meter.
    package var totalKwh: Double { (samples.last?.kwh ?? initialKwh) - initialKwh }

    /// Creates a series from rows in the order of time.
    package init(format: MeterFormat?, samples: [MeterSample], lines: LineReport, initialKwh: Double) {
        (self.format, self.samples, self.lines, self.initialKwh) = (format, samples, lines, initialKwh)
    }

    /// From the first row to the last, ms.
    var spanMs: Double { Double((samples.last?.timestampMs ?? 0) - (samples.first?.timestampMs ?? 0)) }

    /// The same rows as if the last one had been at this time of the week, ms since 1970: those behind it stand before the first one, a
    /// whole number of weeks earlier. Moved to the present, the days of the file are then the same days of the week. So that nothing is
    /// missing in between, what is more than whole weeks is left out.
    package func ending(atWeekTimeOf endMs: Int64) -> MeterSeries {
        let weekMs = 7 * CivilTime.dayMs
        guard let first = samples.first?.timestampMs, let last = samples.last?.timestampMs, last - first >= weekMs
        else {
            return self
        }
        let surplusMs = ((last - endMs) % weekMs + weekMs) % weekMs
        let cut = samples.firstIndex { $0.timestampMs > last - surplusMs } ?? samples.count
        guard cut < samples.count else { return self }
        // Up to the row that would follow the last one.
        let stepMs = last - (samples.last { $0.timestampMs < last }?.timestampMs ?? last)
        let backMs = (last + stepMs - first) / weekMs * weekMs
        let behind = samples[cut...].prefix { $0.timestampMs - backMs < first }
        // Registers go on from the moved rows to the others.
        var (begin, atCut, end): ([Int?: Double], [Int?: Double], [Int?: Double]) = ([:], [:], [:])
        for (index, sample) in samples.enumerated() {
            if begin[sample.piano] == nil { begin[sample.piano] = sample.kwh }
            if index < cut { atCut[sample.piano] = sample.kwh }
            if index < behind.endIndex { end[sample.piano] = sample.kwh }
        }
        let moved = behind.map { sample in
            var sample = sample
            sample.timestampMs -= backMs
            sample.kwh += (begin[sample.piano] ?? 0) - (atCut[sample.piano] ?? sample.kwh)
            return sample
        }
        let kept = samples[..<cut].map { sample in
            var sample = sample
            sample.kwh += (end[sample.piano] ?? 0) - (atCut[sample.piano] ?? 0)
            return sample
        }
        return MeterSeries(format: format, samples: moved + kept, lines: lines, initialKwh: initialKwh)
    }
}
