import StormoClient
import Wire

/// The clusters from which a cluster was restored, the nearest first. A whole restore stores them in a system key, and each
/// backup hands them on in its manifest. Older releases ignore both.
enum ClusterLineage {
    /// Restores in a row that are remembered.
    static let lengthMax = 16
    private static let key = SystemKeys.backup.key("restored-from")

    /// The lineage of a cluster that restores this backup.
    static func after(restoring manifest: BackupManifest) -> [String] {
        Array(([manifest.owner] + (manifest.restoredFrom ?? [])).prefix(lengthMax))
    }

    static func read(from client: StormoClient) async throws -> [String] {
        let stored = try await BackupRetry.run { try await client.get(key) }
        return (stored?.value ?? []).split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
    }

    static func store(_ lineage: [String], in client: StormoClient) async throws {
        try await BackupRetry.run { try await client.put(key, Array(lineage.joined(separator: "\n").utf8)) }
    }
}

extension BackupManifest {
    /// The id of the saved cluster. Backups without one are told apart by the cluster's name.
    var owner: String { clusterId ?? "name:\(cluster)" }
}
