import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire
import WireTransport

/// Writes the newest readings of floors whose history is not kept, many floors to a document.
///
/// It reads the topic as a consumer group of its own, with pauses: the more documents there are, the more readings go into each
/// write. Offsets are committed after the writes, so whoever dies, no floor's newest reading is lost.
final class LatestPageWriter: Sendable {
    private let store: EnergyStore
    private let floors: ReportingFloors
    private let group: String
    private let logger: Logger
    private let order: Mutex<LatestOrder>
    private let pace: WritePace

    /// A writer; nothing happens before ``run(consuming:)``.
    init(store: EnergyStore, floors: ReportingFloors, group: String, logger: Logger) {
        self.store = store
        self.floors = floors
        self.group = group
        self.logger = logger
        order = Mutex(LatestOrder(floorsMax: store.settings.floorsInMemoryMax))
        pace = WritePace(intervalMs: store.settings.pageGroupEveryMs)
    }

    /// See ``WritePace/overdue``.
    var overdue: Int { pace.overdue }

    /// Writes until it is cancelled.
    func run(consuming client: StormoClient) async throws {
        let consumer = GroupConsumer(
            client: client, topic: EnergyTopics.readings, group: group, commitMs: store.settings.commitMs,
            isStaticMember: true, logger: logger)
        try await consumer.run { records in
            let beganMs = SystemClock.monotonicMs
            let pages = try await self.write(records)
            await self.pause(afterWriting: pages, of: records, sinceMs: beganMs)
        }
    }

    /// Writes what one batch of one partition says of those floors, and gives the number of documents.
    func write(_ records: [PositionedRecord]) async throws(ClientError) -> Int {
        let known = floors.knownKept
        let records = records.filter { !($0.floor.map(known.contains) ?? false) && $0.importRevision == nil }
        guard !records.isEmpty else { return 0 }
        let plan = IngestPlan(records, store.settings)
        // It may be ahead of the ingestor: a floor in a page would count as one without a history.
        let kept = try await floors.kept(of: plan.newest.map(\.reading.piano))
        // The ingestor has seen the others.
        let dead = plan.dead.filter { floors.isBeyondKept(records[$0.index]) }
        try await DeadReadings(store: store, group: group, logger: logger).send(dead, of: records)

        let newest = plan.newest.filter { !kept.contains($0.reading.piano) }
        let pages = Dictionary(grouping: newest) { EnergyKeys.latestPage(floor: $0.reading.piano) }
        let listed = try await floors.list(newest.map(\.reading.piano))
        var added: [[Int]] = []
        // The readings have gathered on purpose: the newest one says whether this writer is behind.
        let deadlineMs = plan.newest.map(store.settings.writeDeadlineMs).max() ?? 0
        try await pace.spread(Array(pages), groupMax: store.settings.pagesPerGroup, deadlineMs: { _ in deadlineMs }) {
            group throws(ClientError) in
            added += try await pipelined(group, inFlightMax: store.settings.unhurriedInFlight(group.count)) {
                page throws(ClientError) in try await self.write(page.value, to: page.key)
            }
        }
        // Those were removed, and their meters go on.
        let returned = added.joined().filter { !listed.contains($0) }
        for floor in returned { floors.noteRemoved(floor) }
        try await floors.list(returned)
        return pages.count
    }

    /// Writes readings to a page, and gives the floors that were not there.
    private func write(
        _ readings: [IngestPlan.Newest], to key: Key
    ) async throws(ClientError) -> [Int] {
        var added: [Int] = []
        try await store.documents.update(LatestPage.self, at: key) { stored in
            var page = stored ?? LatestPage()
            let before = page
            let nowMs = EnergyTime.nowMs()
            added = []
            for newest in readings {
                let (reading, floor) = (newest.reading, newest.reading.piano)
                if let present = page[floor: floor] {
                    let isNewer = order.withLock {
                        $0.replaces(
                            present.timestampMs, floor: floor, timestampMs: reading.timestampMs,
                            receivedMs: newest.receivedMs, nowMs: nowMs)
                    }
                    guard isNewer else { continue }
                } else {
                    added.append(floor)
                }
                page[floor: floor] = reading
            }
            return page == before ? nil : page
        }
        return added
    }

    /// Lets readings gather, unless there are many to catch up with. The time since the writing began counts (`sinceMs`, monotonic).
    private func pause(afterWriting pages: Int, of records: [PositionedRecord], sinceMs: UInt64) async {
        let pauses = store.settings.latestPausesMs
        guard records.ageMs < Int64(pauses.upperBound) else { return }
        let wanted = UInt64(pages) * store.settings.latestPagePauseMs
        let untilMs = sinceMs + min(max(wanted, pauses.lowerBound), pauses.upperBound)
        // When it is cancelled what was written is committed all the same.
        try? await Task.sleep(for: .milliseconds(untilMs - min(untilMs, SystemClock.monotonicMs)))
    }
}
