import ApplicationKit
import EnergyGuardRules
import Logging
package import StormoClient
import Wire

extension EnergyStore {
    /// What is usual on a floor, up to the last reading that a detector has evaluated; nil for a floor of which none has
    /// evaluated any.
    package func baseline(floor: Int) async throws(ClientError) -> BaselineDocument? {
        // The document is read first: observations that are learned meanwhile are then found twice, and not missed.
        let waiting = try await detectorDocument(floor: floor)?.waiting?.observations ?? []
        let stored = try await learned(floor: floor, weekdays: Array(0..<7)).baseline
        return LearnedBaseline.adding(waiting, to: stored, settings.rules)
            .map { BaselineDocument(piano: floor, baseline: $0.baseline) }
    }

    /// What a detector remembers of a floor; nil when none has evaluated its readings.
    func detectorDocument(floor: Int) async throws(ClientError) -> DetectorDocument? {
        try await storedFloors([floor])[0].document
    }

    /// Reads floors' detector documents, migrated to the current version.
    func storedFloors(_ floors: [Int]) async throws(ClientError) -> [StoredFloor] {
        try await pipelined(floors, inFlightMax: settings.inFlightMax) { floor throws(ClientError) in
            let key = EnergyKeys.detector(floor: floor)
            let stored = try await self.documents.value(at: key)
            let document = try self.documents.decode(DetectorDocument.self, stored?.value, key)
            return StoredFloor(floor: floor, document: document?.migrated, version: stored?.version)
        }
    }

    /// A floor's baseline as it is stored.
    struct StoredBaseline: Sendable {
        /// What has been learned without what still waits; nil for nothing.
        let baseline: LearnedBaseline?
        fileprivate let versions: [Key: Ballot]

        fileprivate func condition(_ key: Key) -> Condition { versions[key].map { .version($0) } ?? .absent }
    }

    /// What has been learned of a floor, with the half hours of some weekdays.
    func learned(floor: Int, weekdays: [Int]) async throws(ClientError) -> StoredBaseline {
        let keys = [EnergyKeys.baseline(floor: floor)] + weekdays.map { EnergyKeys.baseline(floor: floor, weekday: $0) }
        let found = try await pipelined(keys, inFlightMax: keys.count) { key throws(ClientError) in
            try await self.documents.value(at: key)
        }
        let days = try zip(keys, found).dropFirst().map { key, stored throws(ClientError) in
            try documents.decode(LearnedDay.self, stored?.value, key)
        }
        let baseline = LearnedBaseline.joined(
            try documents.decode(LearnedBaseline.self, found[0]?.value, keys[0]), days.compactMap { $0 })
        let versions = zip(keys, found).compactMap { key, value in value.map { (key, $0.version) } }
        return StoredBaseline(baseline: baseline, versions: Dictionary(uniqueKeysWithValues: versions))
    }

    /// Reads floors' baselines and adds the observations that wait for them; nil for a floor that has neither.
    func baselines(_ requests: [Int: DetectorMemory.BaselineRequest]) async throws(ClientError) -> [Int:
        LearnedBaseline?]
    {
        let found = try await pipelined(Array(requests), inFlightMax: settings.inFlightMax) {
            floor, request throws(ClientError) in
            let stored = try await self.learned(floor: floor, weekdays: request.weekdays.sorted()).baseline
            return (floor, LearnedBaseline.adding(request.waiting, to: stored, self.settings.rules))
        }
        return Dictionary(uniqueKeysWithValues: found)
    }

    /// The time of the first evaluated reading of those floors that have one, ms since 1970.
    package func firstReadingsMs(floors: [Int]) async throws(ClientError) -> [Int: Int64] {
        let stored = try await storedFloors(floors)
        return Dictionary(stored.map { ($0.floor, $0.document?.state.firstMs) }) { first, _ in first }.compactMapValues
        { $0 }
    }

    /// Has a floor's baseline learn those of `observations` and `past` that it lacks, and returns it with `weekdays`.
    func learn(
        _ observations: [Observation], past: [Observation], floor: Int, weekdays: Set<Int>
    ) async throws(ClientError) -> LearnedBaseline? {
        let zone = settings.rules.baseline.zone
        let changed = (observations + past).map { Baseline.Place(ms: $0.timestampMs, zone: zone).weekday }
        let key = EnergyKeys.baseline(floor: floor)
        return try await documents.change { change throws(ClientError) -> LearnedBaseline? in
            let stored = try await learned(floor: floor, weekdays: weekdays.union(changed).sorted())
            if let known = stored.baseline, known.baseline.zoneName != zone.name {
                logger.notice(
                    "a baseline was learned in another time zone and is learned again", metadata: ["key": "\(key)"])
            }
            let learned = LearnedBaseline.adding(observations, past: past, to: stored.baseline, settings.rules)
            guard let learned, learned != stored.baseline else { return learned }
            for day in learned.days(changedSince: stored.baseline) {
                let key = EnergyKeys.baseline(floor: floor, weekday: day.weekday)
                try change.set(day, at: key, if: stored.condition(key))
            }
            try change.set(learned, at: key, if: stored.condition(key))
            return learned
        }.result
    }
}
