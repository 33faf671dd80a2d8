import ApplicationKit
import EnergyGuardRules
import Logging
package import StormoClient
import Wire

extension EnergyStore {
    /// What is usual on a floor, up to the last reading that a detector has evaluated; nil for a floor of which none has
    /// evaluated any.
    package func baseline(floor: Int) async throws(ClientError) -> BaselineDocument? {
        try await learnedWithWaiting(floor: floor, weekdays: Array(0..<7))
            .map { BaselineDocument(piano: floor, baseline: $0.baseline) }
    }

    /// What has been learned of a floor, with the half hours of some weekdays (0 for Monday), and with what still waits.
    func learnedWithWaiting(floor: Int, weekdays: [Int]) async throws(ClientError) -> LearnedBaseline? {
        // The observations that wait first: should they be learned meanwhile, they are found in the baseline, and are
        // not taken in twice. The other way round they could be missed.
        let judged = try await detectorDocument(floor: floor)
        let stored = try await learned(floor: floor, weekdays: weekdays).baseline
        let learned = LearnedBaseline.learning(
            judged?.waiting?.observations ?? [], stored: stored, partition: judged?.partition ?? 0,
            offset: judged?.offset ?? 0,
            settings: settings.rules)
        return learned ?? stored
    }

    /// What a detector remembers of a floor; nil when none has evaluated its readings.
    func detectorDocument(floor: Int) async throws(ClientError) -> DetectorDocument? {
        let key = EnergyKeys.detector(floor: floor)
        return decode(DetectorDocument.self, try await client.get(key)?.value, key)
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
            try await client.get(key)
        }
        let days = zip(keys, found).dropFirst().compactMap { decode(LearnedDay.self, $1?.value, $0) }
        let baseline = LearnedBaseline.joined(decode(LearnedBaseline.self, found[0]?.value, keys[0]), days)
        let versions = zip(keys, found).compactMap { key, value in value.map { (key, $0.version) } }
        return StoredBaseline(baseline: baseline, versions: Dictionary(uniqueKeysWithValues: versions))
    }

    /// The stored baselines of floors, each with the half hours of some weekdays; nil for a floor that has none.
    func baselines(weekdays: [Int: Set<Int>]) async throws(ClientError) -> [Int: LearnedBaseline?] {
        guard !weekdays.isEmpty else { return [:] }
        let wanted = Array(weekdays)
        let stored = try await pipelined(wanted, inFlightMax: settings.inFlightMax) { floor, days throws(ClientError) in
            try await learned(floor: floor, weekdays: days.sorted())
        }
        return Dictionary(uniqueKeysWithValues: zip(wanted.map(\.key), stored.map(\.baseline)))
    }

    /// The time of the first evaluated reading of those floors that have one, ms since 1970.
    package func firstReadingsMs(floors: [Int]) async throws(ClientError) -> [Int: Int64] {
        let times = try await pipelined(floors, inFlightMax: settings.inFlightMax) { floor throws(ClientError) in
            try await detectorDocument(floor: floor)?.state.firstMs
        }
        return Dictionary(zip(floors, times)) { first, _ in first }.compactMapValues { $0 }
    }

    /// Learns observations of a floor: all that are newer than what its baseline has learned. `offset` is the one behind the last of the
    /// floor's readings evaluated. False when somebody else has changed the baseline meanwhile; then nothing is learned that would be
    /// learned again. Also gives the baseline, with the weekdays asked for.
    func learn(
        _ observations: [Observation], floor: Int, weekdays: Set<Int>, partition: UInt32, offset: UInt64
    ) async throws(ClientError) -> (isLearned: Bool, present: LearnedBaseline?) {
        let zone = settings.rules.baseline.zone
        let learnedOf = observations.map { Baseline.Place(ms: $0.timestampMs, zone: zone).weekday }
        let stored = try await learned(floor: floor, weekdays: weekdays.union(learnedOf).sorted())
        let key = EnergyKeys.baseline(floor: floor)
        if let known = stored.baseline, known.baseline.zoneName != zone.name {
            logger.notice(
                "a baseline was learned in another time zone and is learned again", metadata: ["key": "\(key)"])
        }
        let learned = LearnedBaseline.learning(
            observations, stored: stored.baseline, partition: partition, offset: offset, settings: settings.rules)
        guard var learned else { return (true, stored.baseline) }
        // First, since they may be added twice, and what the baseline has learned does not come again.
        try await add(learned.takeConsumption(floor: floor), areLate: false, floor: floor)
        let isStored = try await replace(stored, by: learned, floor: floor)
        return (isStored, learned)
    }

    /// Learns observations from before a floor's first reading, oldest first. False when the baseline was changed meanwhile.
    func learn(past observations: [Observation], floor: Int) async throws(ClientError) -> Bool {
        let zone = settings.rules.baseline.zone
        let weekdays = Set(observations.map { Baseline.Place(ms: $0.timestampMs, zone: zone).weekday })
        let stored = try await learned(floor: floor, weekdays: weekdays.sorted())
        var learned = LearnedBaseline.continuing(stored.baseline, zone: zone)
        for observation in observations { learned.baseline.learn(past: observation, zone: zone) }
        return learned == stored.baseline ? true : try await replace(stored, by: learned, floor: floor)
    }

    private func replace(_ stored: StoredBaseline, by learned: LearnedBaseline, floor: Int) async throws(ClientError)
        -> Bool
    {
        for day in learned.days(changedSince: stored.baseline) {
            let key = EnergyKeys.baseline(floor: floor, weekday: day.weekday)
            guard try await store(day, key, if: stored.condition(key)) else { return false }
        }
        let key = EnergyKeys.baseline(floor: floor)
        return try await store(learned, key, if: stored.condition(key))
    }

    /// Numbers that are no JSON cannot come of validated readings; what cannot be written is not tried for ever.
    private func store(
        _ document: some Encodable, _ key: Key, if condition: Condition
    ) async throws(ClientError) -> Bool {
        guard let value = bytes(of: document) else { return true }
        return try await client.compareAndSet(key, value, if: condition).applied
    }
}
