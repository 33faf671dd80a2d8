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

    /// Reads all saved keys and returns the files that hold selected ones. Throws for a prefix without keys and for an invalid new name.
    func selectedParts() throws -> [BackupManifest.Part] {
        guard !selection.prefixes.isEmpty else { return [] }
        var unmatched = selection.prefixes
        let parts = try entry.manifest.keys.filter { part in
            let items = try selectedItems(in: part)
            unmatched.removeAll { prefix in items.contains { $0.key.starts(with: prefix.utf8) } }
            for item in items {
                let key = target(of: item)
                guard key.isSystem || (try? key.validated()) == nil else { continue }
                throw BackupError.selection(
                    "--as turns '\(PrintedBytes.line(item.key))' into an invalid key of \(key.bytes.count) bytes: "
                        + "a key has 1 to \(WireLimits.keyBytesMax) bytes, and the first is not 0")
            }
            return !items.isEmpty
        }
        if let prefix = unmatched.first {
            throw BackupError.selection("backup \(entry.name) has no key that begins with '\(prefix)'")
        }
        return parts
    }

    /// Restores the selected keys of these files, or only compares them in a dry run.
    func run(_ parts: [BackupManifest.Part]) async throws -> PartialRestoreReport.Keys {
        var counts = PartialRestoreReport.Keys()
        for part in parts {
            let items = try selectedItems(in: part)
            let outcomes = try await pipelined(items, inFlightMax: Self.keysMax) { item in
                let outcome = try await BackupRetry.run { try await restore(item) }
                progress.add(keys: 1, bytes: item.key.count + item.value.count)
                return outcome
            }
            for (item, outcome) in zip(items, outcomes) { counts.add(outcome, target(of: item)) }
        }
        return counts
    }

    private func selectedItems(in part: BackupManifest.Part) throws(BackupError) -> [KeyPart.Item] {
        try entry.keys(part).filter { item in
            !Key(item.key).isSystem && selection.prefixes.contains { item.key.starts(with: $0.utf8) }
        }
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
