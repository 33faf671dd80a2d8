import ApplicationKit
import EnergyGuardRules
package import Logging
import StormoClient
import Synchronization
import Wire

/// Settings of an ingestor.
package struct IngestorConfiguration: Sendable {
    /// The consumer group; its members share the partitions.
    package var group = "energyguard-ingestor"

    /// Floors whose history is kept; nil for the first ones seen, up to the settings' bound.
    package var keptFloors: [Int]?

    /// The group that writes the newest readings of the other floors.
    var latestGroup: String { group + "-latest" }

    package init() {}
}

/// Writes readings from the topic into keys: each into the history of its floor, the newest to `latest`. Of floors beyond those whose
/// history is kept, a ``LatestPageWriter`` writes the newest readings together.
///
/// Every write may happen twice: history keys are made from the reading's time, `latest` is a compare-and-set that
/// never goes back. Offsets are committed after the writes, so a reading that was published is written, whoever dies.
package final class Ingestor: Sendable {
    /// What it has done since its start.
    package struct Counters: Equatable, Sendable {
        /// Readings written to the history.
        package var written = 0
        /// Readings that were not newer than `latest`.
        package var late = 0
        /// Readings that came twice in one batch.
        package var duplicates = 0
        /// Records sent to the dead topic.
        package var dead = 0
        /// Times the memory of `latest` was full and cleared.
        package var overflows = 0
        /// Groups of writes that had no time left to wait for their turn.
        package var overdue = 0
    }

    private struct State {
        var latest: LatestCache
        var counters = Counters()
    }

    private let store: EnergyStore
    private let configuration: IngestorConfiguration
    private let logger: Logger
    private let floors: ReportingFloors
    private let others: LatestPageWriter
    private let pace: WritePace
    private let state: Mutex<State>

    /// An ingestor; nothing happens before ``run(consuming:)``.
    package init(store: EnergyStore, configuration: IngestorConfiguration = IngestorConfiguration(), logger: Logger) {
        self.store = store
        self.configuration = configuration
        self.logger = logger
        floors = ReportingFloors(store: store, kept: configuration.keptFloors)
        others = LatestPageWriter(store: store, floors: floors, group: configuration.latestGroup, logger: logger)
        pace = WritePace(intervalMs: store.settings.floorGroupEveryMs)
        state = Mutex(State(latest: LatestCache(floorsMax: store.settings.floorsInMemoryMax)))
    }

    /// What it has done.
    package var counters: Counters {
        state.withLock { state in
            var counters = state.counters
            counters.overflows = state.latest.overflows
            counters.overdue = pace.overdue + others.overdue
            return counters
        }
    }

    /// Ingests until it is shut down gracefully or cancelled; a batch that is cut short comes again to the next one.
    func run(consuming client: StormoClient) async throws {
        let consumer = GroupConsumer(
            client: client, topic: EnergyTopics.readings, group: configuration.group,
            commitMs: store.settings.commitMs, isStaticMember: true, logger: logger)
        defer { logger.logEnd(of: "ingestor", counters: counters) }
        try await untilEnded {
            try await untilReachable(pausesMs: self.store.settings.pausesMs, self.logger) { () throws(ClientError) in
                try await self.store.makeTopics()
                let retention = HistoryRetention(ttlMs: self.store.settings.historyTTLMs)
                try await self.store.documents.overwrite(HistoryRetention.key, with: retention)
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    try await consumer.run { records in
                        try await self.ingest(records)
                        await self.letReadingsGather(behind: records)
                    }
                }
                group.addTask { try await self.others.run(consuming: client) }
                try await group.next()
                group.cancelAll()
            }
        }
    }

    /// Writes what one batch of one partition says of floors whose history is kept; it is done when this returns.
    func ingest(_ records: [PositionedRecord]) async throws(ClientError) {
        let settings = store.settings
        // The others' readings need not even be parsed here.
        let records = records.filter { !floors.isBeyondKept($0) && $0.importRevision == nil }
        guard !records.isEmpty else { return }
        let plan = IngestPlan(records, settings)
        try await DeadReadings(store: store, group: configuration.group, logger: logger).send(plan.dead, of: records)
        try await floors.list(plan.newest.map(\.reading.piano))
        let kept = try await floors.kept(of: plan.newest.map(\.reading.piano))
        let history = Dictionary(grouping: plan.readings, by: \.piano)
        let newest = plan.newest.filter { kept.contains($0.reading.piano) }
        try await pace.spread(newest, groupMax: settings.floorsPerGroup, deadlineMs: settings.writeDeadlineMs) {
            group throws(ClientError) in
            try await write(history: group.flatMap { history[$0.reading.piano] ?? [] }, newest: group)
        }
        state.withLock { state in
            state.counters.duplicates += plan.duplicates
            state.counters.dead += plan.dead.count
        }
    }

    /// Pauses where few of the readings are its work. The time counts from when the last one was received: who is behind goes on at once.
    private func letReadingsGather(behind records: [PositionedRecord]) async {
        guard records.contains(where: floors.isBeyondKept) else { return }
        let gatherMs = min(store.settings.ingestGatherMs, store.settings.ingestDelayMs)
        let ageMs = records.ageMs
        // When it is cancelled what was written is committed all the same.
        if ageMs < gatherMs { try? await Task.sleep(for: .milliseconds(gatherMs - ageMs)) }
    }

    /// What is written of a reading.
    private enum KeyWrite {
        case history(Reading)
        case latest(IngestPlan.Newest)
    }

    private func write(history: [Reading], newest: [IngestPlan.Newest]) async throws(ClientError) {
        let writes = history.map(KeyWrite.history) + newest.map(KeyWrite.latest)
        let inFlightMax = max(2 * store.settings.floorsPerGroup, store.settings.unhurriedInFlight(writes.count))
        _ = try await pipelined(writes, inFlightMax: inFlightMax) { write throws(ClientError) in
            switch write {
            case .history(let reading): try await self.writeHistory(reading)
            case .latest(let newest): try await self.writeLatest(newest.reading, receivedMs: newest.receivedMs)
            }
        }
        state.withLock { $0.counters.written += history.count }
    }

    /// Writes a reading under its time.
    private func writeHistory(_ reading: Reading) async throws(ClientError) {
        let key = EnergyKeys.reading(floor: reading.piano, timestampMs: reading.timestampMs)
        try await store.documents.overwrite(key, with: ReadingDocument(reading), ttlMs: store.settings.historyTTLMs)
    }

    /// Puts a floor that was removed into the list again, since its meter goes on.
    private func noteRemoved(_ floor: Int) async throws(ClientError) {
        state.withLock { $0.latest.note(floor: floor, nil) }
        floors.noteRemoved(floor)
        try await floors.list([floor])
    }

    /// Sets `latest` unless what is there is as new.
    private func writeLatest(_ reading: Reading, receivedMs: Int64) async throws(ClientError) {
        let floor = reading.piano
        let key = EnergyKeys.latest(floor: floor)
        let written: WriteAnswer?
        do throws(ClientError) {
            written = try await store.documents.change { change throws(ClientError) in
                if change.isRetry { try await remember(change.value(at: key), floor: floor) }
                guard let condition = try await condition(forLatest: reading, receivedMs: receivedMs) else { return }
                try change.set(ReadingDocument(reading), at: key, if: condition)
            }.written
        } catch {
            // Nothing is known about the floor until it has been asked again.
            state.withLock { $0.latest.note(floor: floor, nil) }
            throw error
        }
        guard let written else { return state.withLock { $0.counters.late += 1 } }
        let entry = written.version.map { LatestCache.Entry(timestampMs: reading.timestampMs, version: $0) }
        state.withLock { $0.latest.note(floor: floor, entry) }
    }

    /// Returns the condition under which a reading replaces `latest`; nil for a late reading.
    private func condition(forLatest reading: Reading, receivedMs: Int64) async throws(ClientError) -> Condition? {
        let floor = reading.piano
        let step = state.withLock {
            $0.latest.step(
                floor: floor, timestampMs: reading.timestampMs, receivedMs: receivedMs, nowMs: EnergyTime.nowMs())
        }
        if case .write(let condition) = step { return condition }
        // Old readings of a floor that was removed bring it back.
        guard try await store.documents.value(at: EnergyKeys.latest(floor: floor)) == nil else { return nil }
        try await noteRemoved(floor)
        return .absent
    }

    /// Caches the `latest` that a refused write has found. Any reading may replace a damaged one.
    private func remember(_ present: VersionedValue?, floor: Int) async throws(ClientError) {
        guard let present else { return try await noteRemoved(floor) }
        let document = try store.documents.decode(ReadingDocument.self, present.value, EnergyKeys.latest(floor: floor))
        let entry = LatestCache.Entry(timestampMs: document?.reading.timestampMs ?? .min, version: present.version)
        state.withLock { $0.latest.note(floor: floor, entry) }
    }
}
