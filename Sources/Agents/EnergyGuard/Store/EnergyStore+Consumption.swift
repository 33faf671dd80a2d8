import ApplicationKit
package import EnergyGuardRules
package import StormoClient
import Wire

extension EnergyStore {
    /// Days with a moving register that are read on each side of a range: a wrong register may return within a week.
    private static let contextDays = 8
    /// The same including days on which it stood still.
    private static let contextDaysMax = 400

    /// Stores readings from before their floors' newest, whose register an import has summed up. That register has its own
    /// origin, so it is kept apart from the meter's, and only fills in what the meter's samples know less well.
    /// - Returns: the keys of the days that have ``SampleDay/filesMax`` files already, and did not take this one.
    func archive(fileReadings readings: [Reading]) async throws(ClientError) -> [Key] {
        let register = SampleDay.filePrefix + EnergyTime.text(EnergyTime.nowMs())
        var full: [Key] = []
        for (floor, readings) in Dictionary(grouping: readings, by: \.piano) {
            full += try await archive(
                RegisterSamples(
                    readings.compactMap { reading in reading.kwh.map { .init(atMs: reading.timestampMs, kwh: $0) } }),
                of: register, floor: floor,
                generation: detectorDocument(floor: floor)?.state.removedMs)
        }
        return full
    }

    /// Merges samples into a floor's stored days. Repeating the call changes nothing.
    /// - Returns: the keys of the days that have no room for the register. The meter's own register always has room.
    @discardableResult
    func archive(_ samples: RegisterSamples, of register: String = SampleDay.imported, floor: Int, generation: Int64?)
        async throws(ClientError) -> [Key]
    {
        let days = Dictionary(grouping: samples.samples) { CivilTime.floorDivide($0.atMs, CivilTime.dayMs) }
        let full = try await pipelined(Array(days), inFlightMax: settings.sampleDaysInFlightMax) {
            day, samples throws(ClientError) -> Key? in
            let key = EnergyKeys.samples(floor: floor, atMs: day * CivilTime.dayMs)
            var (isKnownVersion, hasRoom) = (true, true)
            try await client.update(key, attemptsMax: settings.casAttemptsMax) { stored in
                let known = decode(SampleDay.self, stored?.value, key)
                isKnownVersion = known?.isKnownVersion ?? true
                guard isKnownVersion, known?.generation ?? 0 <= generation ?? 0 else { return .keep }
                var merged =
                    known.flatMap { $0.generation == generation ? $0 : nil } ?? SampleDay(generation: generation)
                hasRoom = merged.merge(RegisterSamples(samples), into: register)
                guard merged != known, let value = bytes(of: merged) else { return .keep }
                return .set(value)
            }
            guard isKnownVersion else { throw Self.laterVersion(key) }
            return hasRoom ? nil : key
        }
        return full.compactMap(\.self)
    }

    private static func laterVersion(_ key: Key) -> ClientError {
        .refused(.wrongVersion, "a later release wrote \(key): upgrade this process")
    }

    /// Returns a floor's consumption in every period that touches `fromMs..<toMs` (milliseconds since 1970).
    package func consumption(
        floor: Int, by period: ConsumptionPeriod, fromMs: Int64, toMs: Int64
    ) async throws(ClientError) -> [Consumption] {
        let zone = settings.rules.baseline.zone
        let endMs = period.next(after: period.start(of: toMs - 1, zone: zone), zone: zone)
        let range = period.start(of: fromMs, zone: zone)..<endMs
        // The state is read first: samples that are archived meanwhile are then found twice, and not missed.
        let document = try await detectorDocument(floor: floor)
        let days = try await sampleDays(floor: floor, around: range)
            .filter { $0.generation ?? 0 >= document?.state.removedMs ?? 0 }
        let registers = days.map { $0.registers[SampleDay.imported] } + [document?.samples]
        let curve = EnergyCurve(RegisterSamples(registers.flatMap { $0?.samples ?? [] }))
        let released = try await releasedConsumption(floor: floor, in: range, waiting: document?.released)
        var files: [String: [RegisterSamples.Sample]] = [:]
        for day in days {
            for name in day.files { files[name, default: []] += day.registers[name]?.samples ?? [] }
        }
        let imported = files.sorted { $0.key > $1.key }.flatMap {
            EnergyCurve(cumulative: $0.value.sorted()).quarters(in: range)
        }
        let quarters = released.quarters(continuedBy: curve, in: range).refined(by: imported)
        return Consumption.list(quarters, by: period, fromMs: fromMs, toMs: toMs, zone: zone)
    }

    /// Reads the days of a range, and the nearest stored ones on both sides, however long the gap to them is.
    private func sampleDays(floor: Int, around range: Range<Int64>) async throws(ClientError) -> [SampleDay] {
        let first = EnergyKeys.samples(floor: floor, atMs: range.lowerBound)
        let last = EnergyKeys.samples(floor: floor, atMs: range.upperBound)
        var days: [SampleDay] = []
        for isDescending in [true, false] {
            var (after, outside, values) = (Optional(first.bytes + [0]), 0, Set<Double?>())
            var needsMore: Bool { values.count <= Self.contextDays && outside < Self.contextDaysMax }
            while let from = after, needsMore {
                let page = try await client.scan(
                    prefix: Array(EnergyKeys.samplesPrefix(floor: floor).utf8), after: from, limit: 16,
                    isDescending: isDescending)
                for item in page.items where needsMore {
                    guard let day = decode(SampleDay.self, VersionedValue(item.cell)?.value, item.key) else { continue }
                    guard day.isKnownVersion else { throw Self.laterVersion(item.key) }
                    days.append(day)
                    guard isDescending || item.key > last else { continue }
                    outside += 1
                    values.insert(day.registers[SampleDay.imported]?.samples.last?.kwh)
                }
                after = page.resumeAfter
            }
        }
        return days
    }

    private func releasedConsumption(
        floor: Int, in range: Range<Int64>, waiting: RegisterSamples?
    ) async throws(ClientError) -> ReleasedConsumption {
        let baseline = try await learned(floor: floor, weekdays: []).baseline
        let prefix = EnergyKeys.releasedConsumptionPrefix(floor: floor)
        let (first, last) = (EnergyTime.text(range.lowerBound).prefix(7), EnergyTime.text(range.upperBound).prefix(7))
        var months: [ReleasedConsumption.Quarters] = []
        try await client.forEachPage(prefix: prefix) { items in
            months += items.filter { (Key(prefix + first)...Key(prefix + last)).contains($0.key) }.compactMap {
                decode(ReleasedConsumption.Quarters.self, VersionedValue($0.cell)?.value, $0.key)
            }
        }
        return ReleasedConsumption(months: months, baseline: baseline, waiting: waiting)
    }
}
