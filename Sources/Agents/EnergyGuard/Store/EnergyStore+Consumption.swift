import ApplicationKit
package import EnergyGuardRules
package import StormoClient
import Wire

extension EnergyStore {
    /// Merges samples into a floor's stored days. Repeating the call changes nothing.
    func archive(_ samples: MeterSamples, floor: Int, generation: Int64?) async throws(ClientError) {
        _ = try await pipelined(Array(samples.days), inFlightMax: settings.sampleDaysInFlightMax) {
            day, samples throws(ClientError) in
            let key = EnergyKeys.samples(floor: floor, atMs: day * CivilTime.dayMs)
            try await self.documents.update(SampleDay.self, at: key) { known in
                guard known?.generation ?? 0 <= generation ?? 0 else { return nil }
                var merged =
                    known.flatMap { $0.generation == generation ? $0 : nil } ?? SampleDay(generation: generation)
                merged.merge(samples)
                return merged == known ? nil : merged
            }
        }
    }

    /// Returns a floor's consumption in every period that touches `fromMs..<toMs` (milliseconds since 1970).
    package func consumption(
        floor: Int, by period: ConsumptionPeriod, fromMs: Int64, toMs: Int64
    ) async throws(ClientError) -> [Consumption] {
        let zone = settings.rules.baseline.zone
        let endMs = period.next(after: period.start(of: toMs - 1, zone: zone), zone: zone)
        let meter = try await quarters(floor: floor, in: period.start(of: fromMs, zone: zone)..<endMs)
        return Consumption.list(of: meter, by: period, fromMs: fromMs, toMs: toMs, zone: zone)
    }

    /// Returns a floor's drawn and exported energy from all sources. `range` begins and ends at quarters of an hour.
    /// - Parameter revision: an import to leave out.
    package func quarters(floor: Int, in range: Range<Int64>, without revision: String? = nil) async throws(ClientError)
        -> MeterQuarters
    {
        // The state is read first: samples that are archived meanwhile are then found twice, and not missed.
        let document = try await detectorDocument(floor: floor)
        let days = try await sampleDays(floor: floor, around: range)
            .filter { $0.generation ?? 0 >= document?.state.removedMs ?? 0 }
        let released = try await releasedConsumption(floor: floor, in: range, waiting: document?.released)
        let files = try await imports.files(floor: floor, around: range, without: revision) + SampleDay.files(in: days)
        // The detector discards simulated samples only when the file's readings reach it.
        let isMadeUp = document?.state.isSimulated == true && (!files.isEmpty || revision != nil)
        let sources = MeterSources(
            live: MeterSamples(
                merging: isMadeUp ? [] : days.map(\.samples) + [document?.meterSamples ?? MeterSamples()]),
            files: files, corrections: try await corrections(floor: floor).inForce)
        return sources.quarters(in: range) { released.quarters(continuedBy: $0, in: range) }
    }

    /// Returns the time from a floor's first to its last consumption data, in milliseconds since 1970; nil if it has none.
    package func dataRange(floor: Int) async throws(ClientError) -> Range<Int64>? {
        let imported = try await floors(numbers: [floor]).first?.document.imported
        return ClosedRange(enclosing: [imported, try await liveSpan(floor: floor)]).map {
            $0.lowerBound..<max($0.upperBound, $0.lowerBound + 1)
        }
    }

    /// The same without the floor's imports.
    func liveSpan(floor: Int) async throws(ClientError) -> ClosedRange<Int64>? {
        let document = try await detectorDocument(floor: floor)
        let always = 0..<EnergyTime.nowMs() + CivilTime.dayMs
        let released = try await releasedConsumption(floor: floor, in: always, waiting: document?.released)
        var spans = [document?.meterSamples.span, released.span]
        for isDescending in [true, false] {
            try await forEachSampleDay(floor: floor, after: [], isDescending: isDescending, pageLimit: 1) { _, day in
                guard day.generation ?? 0 >= document?.state.removedMs ?? 0 else { return true }
                spans.append(day.span)
                return false
            }
        }
        return ClosedRange(enclosing: spans)
    }

    /// Reads the days of a range, and the nearest stored ones on both sides, however long the gap to them is.
    private func sampleDays(floor: Int, around range: Range<Int64>) async throws(ClientError) -> [SampleDay] {
        let first = EnergyKeys.samples(floor: floor, atMs: range.lowerBound)
        let last = EnergyKeys.samples(floor: floor, atMs: range.upperBound)
        var days: [SampleDay] = []
        for isDescending in [true, false] {
            var context = RegisterContext()
            try await forEachSampleDay(floor: floor, after: first.bytes + [0], isDescending: isDescending) { key, day in
                days.append(day)
                if isDescending || key > last { context.add(day: day.samples) }
                return context.needsMore
            }
        }
        return days
    }

    /// Passes a floor's stored days to `body` until it returns false.
    private func forEachSampleDay(
        floor: Int, after: [UInt8], isDescending: Bool, pageLimit: Int = 16, _ body: (Key, SampleDay) -> Bool
    ) async throws(ClientError) {
        let pages = KeyPages(
            cluster, prefix: EnergyKeys.samplesPrefix(floor: floor), after: after, isDescending: isDescending)
        try await documents.forEach(SampleDay.self, in: pages, pageLimit: pageLimit, body)
    }

    private func releasedConsumption(
        floor: Int, in range: Range<Int64>, waiting: RegisterSamples?
    ) async throws(ClientError) -> ReleasedConsumption {
        let baseline = try await learned(floor: floor, weekdays: []).baseline
        let prefix = EnergyKeys.releasedConsumptionPrefix(floor: floor)
        let (first, last) = (EnergyTime.text(range.lowerBound).prefix(7), EnergyTime.text(range.upperBound).prefix(7))
        var months: [ReleasedConsumption.Quarters] = []
        try await documents.forEach(ReleasedConsumption.Quarters.self, in: KeyPages(cluster, prefix: prefix)) {
            key, month in
            if key >= Key(prefix + first), key <= Key(prefix + last) { months.append(month) }
            return true
        }
        return ReleasedConsumption(months: months, baseline: baseline, waiting: waiting)
    }
}
