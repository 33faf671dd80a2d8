import CommandKit
import StormoClient
import Wire
import WireTransport

/// Restores the keys under the selected prefixes. Without `--overwrite` every write is conditional, so a concurrent write is kept.
struct PrefixRestore: Sendable {
    /// Keys that are written at the same time.
    private static let keysMax = 64
    /// Expiries that differ by less count as equal, in milliseconds: a restore sets a time to live by this host's clock.
    private static let expiryToleranceMs: UInt64 = 60_000

    let client: StormoClient
    let entry: BackupFolder.Entry
    let selection: RestoreSelection
    let progress: BackupProgress

    /// Reads all saved keys. Throws for a prefix without keys and for an invalid new name.
    func validateSelection() throws {
        guard !selection.prefixes.isEmpty else { return }
        var unmatched = selection.prefixes
        let saved = try selectedKeys()
        while let items = try nextPage(of: saved) {
            unmatched.removeAll { prefix in items.contains { $0.key.starts(with: prefix.utf8) } }
            for item in items {
                let key = target(of: item)
                guard key.isSystem || (try? key.validated()) == nil else { continue }
                throw BackupError.selection(
                    "--as turns '\(PrintedBytes.line(item.key))' into an invalid key of \(key.bytes.count) bytes: "
                        + "a key has 1 to \(WireLimits.keyBytesMax) bytes, and the first is not 0")
            }
        }
        if let prefix = unmatched.first {
            throw BackupError.selection("backup \(entry.name) has no key that begins with '\(prefix)'")
        }
    }

    /// Restores the selected keys, or only compares them in a dry run.
    func run() async throws -> PartialRestoreReport.Keys {
        var counts = PartialRestoreReport.Keys()
        let saved = try selectedKeys()
        while let items = try nextPage(of: saved) {
            let outcomes = try await pipelined(items, inFlightMax: Self.keysMax) { item in
                let outcome = try await BackupRetry.run { try await restore(item) }
                progress.add(keys: 1, bytes: item.key.count + item.value.count)
                return outcome
            }
            for (item, outcome) in zip(items, outcomes) { counts.add(outcome, target(of: item)) }
        }
        return counts
    }

    private func selectedKeys() throws(BackupError) -> SavedKeys {
        try SavedKeys(in: entry, under: selection.prefixes.map { Array($0.utf8) })
    }

    /// An empty prefix also covers the system's keys, which are left out.
    private func nextPage(of saved: SavedKeys) throws(BackupError) -> [KeyPart.Item]? {
        try saved.nextPage()?.filter { !Key($0.key).isSystem }
    }

    private func target(of item: KeyPart.Item) -> Key {
        guard let newName = selection.newName, let prefix = selection.prefixes.first else { return Key(item.key) }
        return Key(Array(newName.utf8) + item.key.dropFirst(prefix.utf8.count))
    }

    private func restore(_ item: KeyPart.Item) async throws -> PartialRestoreReport.Keys.Outcome {
        let nowMs = client.timeOfDayMs
        let ttlMs = item.expiryMs.map { min($0 - min($0, nowMs), WireLimits.ttlMsRange.upperBound) }
        if let ttlMs, ttlMs < WireLimits.ttlMsRange.lowerBound { return .expired }
        let key = target(of: item)
        let found = try await client.get(key)
        if let found {
            if found.value == item.value, Self.isSameExpiry(found.expiryMs, item.expiryMs) { return .unchanged }
            guard selection.overwrite else { return .kept }
        }
        let outcome: PartialRestoreReport.Keys.Outcome = found == nil ? .created : .replaced
        guard !selection.dryRun else { return outcome }
        let answer = try await client.compareAndSet(
            key, item.value, if: selection.overwrite ? .none : .absent, ttlMs: ttlMs)
        guard !answer.applied else { return outcome }
        return VersionedValue(answer.current)?.value == item.value ? .unchanged : .kept
    }

    private static func isSameExpiry(_ first: UInt64?, _ second: UInt64?) -> Bool {
        guard let first, let second else { return first == second }
        return max(first, second) - min(first, second) < expiryToleranceMs
    }
}
