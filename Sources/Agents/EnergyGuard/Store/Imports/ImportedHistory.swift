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

    /// The time to live that keeps an expiry, which is in milliseconds since 1970.
    static func remainingMs(until expiryMs: UInt64?) -> UInt64? {
        expiryMs.map { UInt64(max(1, Int64(clamping: $0) - EnergyTime.nowMs())) }
    }

    /// Merges a floor's newest single readings within a span with those that ``BatchMigration`` has not moved yet. Returns up to
    /// `limit`, the newest first.
    func merging(_ singles: [HistoryEntry.Layer], floor: Int, in span: ClosedRange<Int64>, limit: Int)
        async throws(ClientError) -> [HistoryEntry.Layer]
    {
        var newest = singles
        var pages = KeyPages(
            cluster, prefix: ReadingBatch.Name.prefix(floor: floor), keysOnly: true, isDescending: true)
        while let items = try await pages.next() {
            for name in items.compactMap({ ReadingBatch.Name($0.key, floor: floor) }) {
                let oldestMs = newest.count < limit ? span.lowerBound : newest.last?.reading.timestampMs ?? .max
                guard name.span.upperBound >= oldestMs else { return newest }
                guard name.span.overlaps(span), let batch = try await documents.read(ReadingBatch.self, at: name.key)
                else { continue }
                let added = batch.readings(floor: floor, in: span).suffix(limit).map {
                    HistoryEntry.Layer(reading: $0, revision: name.revision)
                }
                var seen: Set<Int64> = []
                let visible = (newest + added).sorted { $0.precedence > $1.precedence }.filter {
                    seen.insert($0.reading.timestampMs).inserted
                }
                newest = Array(visible.prefix(limit))
            }
        }
        return newest
    }

    /// Removes a revision's readings of one floor, and restores those that they have hidden.
    func remove(_ part: ImportPart, revision: String, progress: (Int) -> Void) async throws(ClientError) {
        let latest = EnergyKeys.latest(floor: part.floor)
        try await remove(revision, from: latest, cluster.get(latest, consistency: .quorum))
        var batches = KeyPages(cluster, prefix: ReadingBatch.Name.prefix(floor: part.floor), keysOnly: true)
        while let items = try await batches.next() {
            let own = items.filter { ReadingBatch.Name($0.key, floor: part.floor)?.revision == revision }
            _ = try await pipelined(own, inFlightMax: settings.inFlightMax) { item throws(ClientError) in
                try await cluster.delete(item.key, if: .none)
            }
        }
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
        try await rewrite(key, from: stored, ttlMs: Self.remainingMs(until: stored?.expiryMs)) {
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
