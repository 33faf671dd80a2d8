import ApplicationKit
import EnergyGuardRules
import Logging
import StormoClient
import Synchronization
import Wire

/// Turns the ``ReadingBatch``es of release 0.4.0 into the keys of their readings.
///
/// One transaction moves readings from a batch to their keys. Each reading is therefore in exactly one place at any moment, whatever
/// is killed and however many gateways migrate, and a key that was deleted afterwards cannot come back.
final class BatchMigration: Sendable {
    private enum Phase {
        case searching, moving, done
    }

    /// A restore, or a command of release 0.4.0, can bring new batches at any time.
    private static let passEveryMs: UInt64 = 10_000
    /// A transaction holds its keys until it ends, and must end in time on a busy cluster too.
    private static let movedTogetherMax = 32

    private let documents: DocumentStore
    private let cluster: any ApplicationCluster
    private let logger: Logger
    /// The versions of the complete imports that are known to have no batches.
    private let migrated = Mutex<[Key: Ballot]>([:])
    private let phase = Mutex(Phase.searching)

    init(cluster: any ApplicationCluster, logger: Logger) {
        (self.cluster, self.logger) = (cluster, logger)
        documents = DocumentStore(cluster: cluster, logger: logger)
    }

    /// Whether a reading may still be in a batch.
    var isPending: Bool { phase.withLock { $0 != .done } }

    /// Migrates until it is cancelled.
    func run() async {
        var hasWarned = false
        repeat {
            do {
                try await migrateAll()
                hasWarned = false
            } catch {
                // Until a batch has been found, a failure is only the cluster's absence, which the gateway reports.
                guard phase.withLock({ $0 == .moving }), !hasWarned else { continue }
                logger.warning("some imported readings are not keys yet; trying again", metadata: ["error": "\(error)"])
                hasWarned = true
            }
        } while (try? await Task.sleep(for: .milliseconds(Self.passEveryMs))) != nil
    }

    /// Migrates the floors of all imports that have changed since the last call.
    func migrateAll() async throws(ClientError) {
        let before = migrated.withLock { $0 }
        var (after, floors) = ([Key: Ballot](), Set<Int>())
        var pages = KeyPages(cluster, prefix: EnergyKeys.importsPrefix, keysOnly: true)
        while let items = try await pages.next() {
            for item in items {
                if before[item.key] != item.cell.version {
                    let document = try await documents.read(ImportDocument.self, at: item.key)
                    floors.formUnion(document?.current?.parts.map(\.floor) ?? [])
                    // An importer writes a batch before it records its progress, and may die in between.
                    if let document, document.current != nil, !document.isComplete { continue }
                }
                after[item.key] = item.cell.version
            }
        }
        for floor in floors.sorted() {
            let names = try await names(floor: floor)
            guard !names.isEmpty else { continue }
            phase.withLock { $0 = .moving }
            logger.info(
                "storing imported readings under their keys",
                metadata: ["floor": "\(floor)", "batches": "\(names.count)"])
            for name in names.reversed() { try await migrate(name) }
            logger.info("imported readings are stored under their keys", metadata: ["floor": "\(floor)"])
        }
        migrated.withLock { $0 = after }
        phase.withLock { $0 = .done }
    }

    /// Migrates a floor's reading of one moment, in milliseconds since 1970, ahead of the others.
    func migrate(floor: Int, atMs: Int64) async throws(ClientError) {
        for name in try await names(floor: floor) where name.span.contains(atMs) {
            try await migrate(name, within: atMs...atMs)
        }
    }

    private func names(floor: Int) async throws(ClientError) -> [ReadingBatch.Name] {
        let prefix = ReadingBatch.Name.prefix(floor: floor)
        return try await cluster.names(behind: prefix).compactMap { ReadingBatch.Name(Key(prefix + $0), floor: floor) }
    }

    private func migrate(_ name: ReadingBatch.Name, within span: ClosedRange<Int64>? = nil) async throws(ClientError) {
        var hasMore = true
        while hasMore {
            hasMore = try await documents.transact { change throws(ClientError) in
                try await move(from: name, within: span ?? name.span, &change)
            }.result
        }
    }

    /// Moves the next readings of a batch, and returns whether it has further ones within the span. A damaged batch stays.
    private func move(from name: ReadingBatch.Name, within span: ClosedRange<Int64>, _ change: inout DocumentChange)
        async throws(ClientError) -> Bool
    {
        guard let batch = try await change.read(ReadingBatch.self, at: name.key) else { return false }
        let expiryMs = try await change.value(at: name.key)?.expiryMs
        let all = batch.readings(floor: name.floor, in: name.span)
        // Of two readings of one moment, the history shows the first.
        let wanted = Dictionary(all.filter { span.contains($0.timestampMs) }.map { ($0.timestampMs, $0) }) { first, _ in
            first
        }
        let moved = Dictionary(
            uniqueKeysWithValues: wanted.sorted { $0.key > $1.key }.prefix(Self.movedTogetherMax).map(\.self))
        guard !moved.isEmpty else { return false }
        let keyed = moved.map { (EnergyKeys.reading(floor: name.floor, timestampMs: $0), $1) }
        let stored = try await documents.values(at: keyed.map(\.0))
        for (key, reading) in keyed {
            let present = stored[key] ?? nil
            // A value that a client has put there hid the reading, and stays.
            guard present == nil || HistoryEntry(present?.value).reading != nil,
                let bytes = HistoryEntry.adding(reading, revision: name.revision, to: present?.value),
                bytes != present?.value
            else { continue }
            try documents.requireFormat(of: present?.value, at: key, upTo: ReadingDocument.formatVersion)
            let lastsUntilMs = present.map { max($0.expiryMs ?? .max, expiryMs ?? .max) } ?? expiryMs ?? .max
            try change.set(
                bytes, formatVersion: ReadingDocument.formatVersion, at: key,
                if: present.map { .version($0.version) } ?? .absent,
                ttlMs: ImportedHistory.remainingMs(until: lastsUntilMs == .max ? nil : lastsUntilMs))
        }
        let rest = all.filter { moved[$0.timestampMs] == nil }
        try change.set(
            rest.isEmpty ? nil : StoredJSON.encode(ReadingBatch(rest)), formatVersion: ReadingBatch.formatVersion,
            at: name.key, ttlMs: ImportedHistory.remainingMs(until: expiryMs))
        return wanted.count > moved.count
    }
}
