import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Wire

/// How long the ingestors keep single readings, under `energy:history`. A command that imports a file does not have their settings.
struct HistoryRetention: Equatable, Sendable, Codable {
    static let key = Key("energy:history")

    private var version = 1
    let ttlMs: UInt64

    init(ttlMs: UInt64) { self.ttlMs = ttlMs }
}

/// Adds imported readings to the floors' histories and `latest` keys, and takes them out again. Every call can be repeated.
struct ImportedHistory: Sendable {
    let cluster: any ApplicationCluster
    let settings: EnergyAgentSettings

    private var documents: DocumentStore { DocumentStore(cluster: cluster, logger: Logger(label: "imports")) }

    /// Returns the reading under a floor's `latest` key.
    func latest(floor: Int) async throws(ClientError) -> Reading? {
        HistoryEntry(try await cluster.get(EnergyKeys.latest(floor: floor), consistency: .quorum)?.value).reading
    }

    /// Adds readings, which are in the order of time for each floor.
    func add(_ readings: [Reading], revision: String) async throws(ClientError) {
        let retention = try await documents.read(HistoryRetention.self, at: HistoryRetention.key)
        let ttlMs = retention?.ttlMs ?? settings.historyTTLMs
        let newest = Dictionary(readings.map { ($0.piano, $0) }) { _, later in later }
        let writes: [(Key, Reading, UInt64?)] =
            readings.map { (EnergyKeys.reading(floor: $0.piano, timestampMs: $0.timestampMs), $0, ttlMs) }
            + newest.map { (EnergyKeys.latest(floor: $0), $1, nil) }
        _ = try await pipelined(writes, inFlightMax: settings.inFlightMax) { key, reading, ttlMs throws(ClientError) in
            try await rewrite(key, from: nil, ttlMs: ttlMs) {
                HistoryEntry.adding(reading, revision: revision, to: $0)
            }
        }
    }

    /// Removes a revision's readings of one floor, and restores those that they have hidden.
    func remove(_ part: ImportPart, revision: String, progress: (Int) -> Void) async throws(ClientError) {
        let latest = EnergyKeys.latest(floor: part.floor)
        try await remove(revision, from: latest, cluster.get(latest, consistency: .quorum))
        let last = EnergyKeys.reading(floor: part.floor, timestampMs: part.span.upperBound)
        var pages = KeyPages(
            cluster, prefix: EnergyKeys.floorPrefix(part.floor),
            after: EnergyKeys.behindReadings(floor: part.floor, untilMs: part.span.lowerBound - 1))
        while let from = pages.resumeAfter, Key(from) < last,
            let items = try await pages.next(limit: min(settings.listMax, part.readings + 16))
        {
            _ = try await pipelined(items.filter { $0.key <= last }, inFlightMax: settings.inFlightMax) {
                item throws(ClientError) in try await remove(revision, from: item.key, VersionedValue(item.cell))
            }
            progress(items.count)
        }
    }

    private func remove(_ revision: String, from key: Key, _ stored: VersionedValue?) async throws(ClientError) {
        let remainingMs = stored?.expiryMs.map { UInt64(max(1, Int64(clamping: $0) - EnergyTime.nowMs())) }
        try await rewrite(key, from: stored, ttlMs: remainingMs) {
            HistoryEntry.removing(revision: revision, from: $0)
        }
    }

    /// Replaces or deletes an entry, beginning with the value that the caller has read or expects.
    private func rewrite(_ key: Key, from assumed: VersionedValue?, ttlMs: UInt64?, _ next: ([UInt8]?) -> [UInt8]?)
        async throws(ClientError)
    {
        try await documents.change(assuming: [key: assumed]) { change throws(ClientError) in
            let present = try await change.value(at: key)?.value
            let bytes = next(present)
            guard bytes != present else { return }
            try change.set(bytes, formatVersion: ReadingDocument.formatVersion, at: key, ttlMs: ttlMs)
        }
    }
}
