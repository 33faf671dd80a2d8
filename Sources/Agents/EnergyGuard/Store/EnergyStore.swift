package import ApplicationKit
package import EnergyGuardRules
import JSON
package import Logging
package import StormoClient
import Synchronization
package import Wire
import WireTransport

/// The documents of the energy application in the cluster, as agents and gateways read and write them.
///
/// ``DocumentStore`` has the rules for damaged documents and for those of later releases.
package final class EnergyStore: Sendable {
    /// The cluster.
    let cluster: any ApplicationCluster
    let documents: DocumentStore

    /// Every number that the documents are kept by.
    package let settings: EnergyAgentSettings
    let logger: Logger
    let raisedSinceTrim: RaisedCounter
    let zoneMemory = Mutex(BuildingZone.Memory())

    /// A store over a client.
    package init(client: any ApplicationCluster, settings: EnergyAgentSettings = EnergyAgentSettings(), logger: Logger)
    {
        cluster = client
        documents = DocumentStore(cluster: client, limits: .init(attemptsMax: settings.casAttemptsMax), logger: logger)
        self.settings = settings
        self.logger = logger
        raisedSinceTrim = RaisedCounter()
    }

    /// The same documents with another time zone.
    init(_ other: EnergyStore, in zone: CivilZone) {
        var settings = other.settings
        settings.setZone(zone)
        (cluster, documents, self.settings) = (other.cluster, other.documents, settings)
        (logger, raisedSinceTrim) = (other.logger, other.raisedSinceTrim)
    }

    /// Makes the three topics where they do not exist yet.
    package func makeTopics() async throws(ClientError) {
        let configuration = TopicConfiguration(partitions: settings.partitions)
        for topic in [EnergyTopics.readings, EnergyTopics.alerts, EnergyTopics.deadReadings] {
            try await cluster.ensureTopic(topic, configuration)
        }
    }

    // MARK: Readings

    /// Publishes readings that have been validated, keyed by floor, in the order of time. Durable when it returns. After
    /// `outcomeUnknown` some of them may be in the topic, after any other error none is.
    ///
    /// Old ones are marked as history, of which nobody is notified; a replay (`isReplay`) pretends to be the present. The
    /// readings of a file name their `importRevision`, and the detector takes no samples from them.
    package func publish(
        _ readings: [Reading], isReplay: Bool = false, isSimulated: Bool = false, importRevision: String? = nil
    )
        async throws(ClientError)
    {
        var records: [Record] = []
        records.reserveCapacity(readings.count)
        // When they were received: a meter's own clock may be wrong.
        let nowMs = EnergyTime.nowMs()
        let history = [Record.Header(name: EnergyTopics.historyHeader, value: [])]
        let marks =
            importRevision.map(EnergyTopics.headers(ofImport:))
            ?? (isSimulated ? [.init(name: EnergyTopics.simulatedHeader, value: [])] : [])
        for reading in Self.distinct(readings.sorted { $0.timestampMs < $1.timestampMs }) {
            records.append(
                Record(
                    key: ReadingKey.of(floor: reading.piano), value: ReadingDocument(reading).encoded(),
                    headers: !isReplay && nowMs - reading.timestampMs > settings.historyAgeMs ? history + marks : marks,
                    timestampMs: UInt64(clamping: nowMs)))
        }
        try await cluster.publish(EnergyTopics.readings, records)
    }

    /// Readings in the order of time, in which no two of a floor that differ have the same time: of those the later ones would count as
    /// repetitions. Meters may stamp by the second, and send more often.
    static func distinct(_ readings: [Reading]) -> [Reading] {
        var last: [Int: (read: Reading, stampMs: Int64)] = [:]
        return readings.map { reading in
            var reading = reading
            let read = reading
            if let before = last[reading.piano], reading.timestampMs <= before.stampMs {
                reading.timestampMs = before.stampMs + (reading == before.read ? 0 : 1)
            }
            last[reading.piano] = (read, reading.timestampMs)
            return reading
        }
    }

    /// Publishes readings however long the cluster does not answer; some may be published twice, which changes nothing. Throws what the
    /// cluster refuses for good.
    package func publishPatiently(_ readings: [Reading], isSimulated: Bool = false) async throws {
        let refusal: ClientError? = try await untilReachable(pausesMs: settings.pausesMs, logger) {
            () throws(ClientError) in
            do throws(ClientError) { try await publish(readings, isSimulated: isSimulated) } catch {
                guard case .refused(let code, _) = error, code.isPermanent else { throw error }
                return error
            }
            return nil
        }
        if let refusal { throw refusal }
    }

    /// Waits until the detectors have nearly caught up, for who publishes many readings of the past: those of the present must not wait
    /// behind all of them. Without detectors, or when they stand still, it goes on after a while.
    package func letDetectorsCatchUp(within records: UInt64? = nil) async throws {
        let deadlineMs = SystemClock.monotonicMs + settings.catchUpMs
        _ = try? await wait(forGroup: DetectorConfiguration().group, untilMs: deadlineMs) {
            $0.lagRecords ?? 0 > records ?? settings.catchUpRecords
        }
        try Task.checkCancellation()
    }

    /// Waits while a consumer group is behind; one that does not exist is not. False when it still is at `untilMs` (monotonic), has no
    /// members to catch up, or the task is cancelled.
    func wait(
        forGroup name: String, untilMs: UInt64, while isBehind: (GroupState) -> Bool
    ) async throws(ClientError) -> Bool {
        while let group = try await cluster.group(name), isBehind(group) {
            guard !group.members.isEmpty, SystemClock.monotonicMs < untilMs,
                (try? await Task.sleep(for: .milliseconds(settings.catchUpCheckMs))) != nil
            else { return false }
        }
        return true
    }

    private var importedHistory: ImportedHistory { ImportedHistory(cluster: cluster, settings: settings) }

    /// A floor's readings, newest first, at most `limit` (and at most 1,000). Bounds are inclusive, ms since 1970. Of a floor whose history is
    /// not kept there is only the newest one.
    package func readings(
        floor: Int, limit: Int = 100, sinceMs: Int64? = nil, untilMs: Int64? = nil
    ) async throws(ClientError) -> [ReadingDocument] {
        let limit = min(limit, settings.listMax)
        let items = try await history(floor: floor, limit: limit, sinceMs: sinceMs, untilMs: untilMs, keysOnly: false)
        let singles = try items.map { item throws(ClientError) -> HistoryEntry.Layer? in
            let bytes = VersionedValue(item.cell)?.value
            try documents.requireFormat(of: bytes, at: item.key, upTo: ReadingDocument.formatVersion)
            if let layer = HistoryEntry(bytes).visible { return layer }
            // The store reports the damage.
            return try documents.decode(ReadingDocument.self, bytes, item.key).map {
                .init(reading: $0.reading, revision: nil)
            }
        }.compactMap { $0 }
        guard sinceMs ?? .min <= untilMs ?? .max else { return [] }
        let kept = try await importedHistory.merging(
            singles, floor: floor, in: (sinceMs ?? .min)...(untilMs ?? .max), limit: limit
        ).map { ReadingDocument($0.reading) }
        guard kept.isEmpty, let newest = try await latestFromPage(floor: floor) else { return kept }
        let atMs = newest.reading.timestampMs
        return atMs >= sinceMs ?? .min && atMs <= untilMs ?? .max ? [newest] : []
    }

    /// The last ``IndexSize`` timestamps of a floor, newest last; empty for a floor without readings.
    package func index(floor: Int) async throws(ClientError) -> [String] {
        let size = try await indexSize()
        let items = try await history(
            floor: floor, limit: size, sinceMs: nil, untilMs: nil, keysOnly: true)
        let batched = try await importedHistory.merging([], floor: floor, in: 0...Int64.max, limit: size)
        let times =
            items.compactMap { EnergyKeys.timestampText(of: $0.key, floor: floor) }
            + batched.map { EnergyTime.text($0.reading.timestampMs) }
        return Set(times).sorted().suffix(size)
    }

    /// The newest readings within bounds, newest first.
    private func history(
        floor: Int, limit: Int, sinceMs: Int64?, untilMs: Int64?, keysOnly: Bool
    ) async throws(ClientError) -> [ScanItem] {
        let first = sinceMs.map { EnergyKeys.reading(floor: floor, timestampMs: max(0, $0)) }
        var pages = KeyPages(
            cluster, prefix: EnergyKeys.floorPrefix(floor),
            after: EnergyKeys.behindReadings(floor: floor, untilMs: untilMs),
            keysOnly: keysOnly, isDescending: true)
        var found: [ScanItem] = []
        while found.count < limit, let items = try await pages.next(limit: min(limit - found.count, settings.listMax)) {
            for item in items {
                if let first, item.key < first { return found }
                found.append(item)
            }
        }
        return found
    }

    // MARK: Thresholds

    /// The limits in force, and their version; without a version they are the defaults, since nobody has set any.
    package func thresholds() async throws(ClientError) -> (thresholds: Thresholds, version: Ballot?) {
        guard let stored = try await documents.value(at: EnergyKeys.thresholds) else { return (Thresholds(), nil) }
        try documents.requireFormat(of: stored.value, at: EnergyKeys.thresholds, upTo: ThresholdsDocument.version)
        do {
            return (
                try ThresholdsDocument.parse(JSONValue(input: stored.value), limits: settings.rules.reading),
                stored.version
            )
        } catch {
            documents.unreadable.record(EnergyKeys.thresholds) { [limits = settings.rules.reading] in
                (try? ThresholdsDocument.parse(JSONValue(input: $0), limits: limits)) != nil
            }
            logger.warning(
                "the stored thresholds cannot be read; the defaults are in force",
                metadata: ["key": "\(EnergyKeys.thresholds)", "error": "\(error)"])
            return (Thresholds(), stored.version)
        }
    }

    /// Sets the limits, validated before, when `condition` holds of the current ones. A refused answer carries what is
    /// there. In force for every reading that is published after this has returned.
    package func setThresholds(
        _ thresholds: Thresholds, if condition: Condition = .none
    ) async throws(ClientError) -> WriteAnswer {
        guard let value = try? ThresholdsDocument(thresholds).encoded() else {
            throw .refused(.invalid, "thresholds with a number that is not finite")
        }
        return try await documents.replace(
            EnergyKeys.thresholds, with: value, formatVersion: ThresholdsDocument.version, if: condition)
    }
}

/// Counts the alerts that a writer has added since it last removed the surplus; the first one removes.
final class RaisedCounter: Sendable {
    private let state = Mutex<(count: Int, removedMs: UInt64)?>(nil)

    /// Adds to the count; true, and zero again, when it has reached `every` and `pauseMs` have passed since the last time, or nothing was removed yet.
    func add(_ raised: Int, every: Int, pauseMs: UInt64, nowMs: UInt64) -> Bool {
        state.withLock { state in
            guard raised > 0 || state != nil else { return false }
            let count = (state?.count ?? every) + raised
            let isDue = count >= every && state.map { nowMs >= $0.removedMs + pauseMs } ?? true
            state = isDue ? (0, nowMs) : (count, state?.removedMs ?? nowMs)
            return isDue
        }
    }
}
