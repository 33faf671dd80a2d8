import CommandKit
import StormoClient

/// Saves one backup into a folder that this process has claimed, and tells the cluster of it.
struct BackupSave: Sendable {
    /// A backup that is dated further ahead, in milliseconds, was saved by a wrong clock.
    private static let clockToleranceMs: UInt64 = 600_000

    let folder: BackupFolder
    let cluster: String
    /// Whether nothing is taken over from the backup before.
    var isFull = false

    /// - Parameter verifies: whether the backup is read again before it gets its name. One that fails that is removed.
    func run(in client: StormoClient, verifies: Bool = false) async throws -> (
        entry: BackupFolder.Entry, report: SavedBackup
    ) {
        let id = try client.clusterIDText()
        let previous = folder.newest(ofCluster: id).map(PreviousBackup.init)
        let (name, path) = try folder.begin(atMs: client.timeOfDayMs)
        let (writer, progress) = (PartWriter(path: path, previous: isFull ? nil : previous), BackupProgress())
        var damage = folder.damagedManifests(after: previous?.entry.name ?? "")
        if let last = previous?.entry, last.manifest.startedMs > client.timeOfDayMs + Self.clockToleranceMs {
            damage.append(
                "\(last.path) is dated in the future, so a restore takes it for the newest: move it to another directory"
            )
        }
        var manifest: BackupManifest
        do {
            manifest = try await progress.show("saving") {
                try await BackupAttempts(
                    client: client, cluster: cluster, writer: writer, progress: progress
                ).run()
            }
            manifest.leads = client.leads
            manifest.clusterId = id
            let lineage = try await ClusterLineage.read(from: client)
            manifest.restoredFrom = lineage.isEmpty ? nil : lineage
            damage += try await progress.show("verifying") { try previous?.damageReport(in: folder) ?? [] }
            if verifies { try await BackupFolder.Entry(name: name, path: path, manifest: manifest).verify() }
            try folder.finish(name, manifest)
        } catch {
            folder.abandon(name)
            throw error
        }
        let entry = try folder.entry(named: name)
        var report = SavedBackup(entry, written: writer.written, elapsedMs: progress.elapsedMs)
        report.warnings = damage.isEmpty ? nil : damage
        for warning in damage { Console.warning(warning) }
        if let first = damage.first {
            try? await BackupStatus.record(damage: "\(ClientSession.person): \(first)", in: client)
        }
        // The backup is whole without it, and the cluster's metric then shows too high an age.
        try? await BackupStatus.record(.saved, of: name, in: client)
        return (entry, report)
    }
}
