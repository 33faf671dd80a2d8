import CommandKit
import StormoClient
import WireTransport

/// Saves one backup into a folder that this process has claimed, and tells the cluster of it.
struct BackupSave: Sendable {
    let folder: BackupFolder
    let cluster: String
    /// Whether nothing is taken over from the backup before.
    var isFull = false

    /// - Parameter verifies: whether the backup is read again before it gets its name. One that fails that is removed.
    func run(in client: StormoClient, verifies: Bool = false) async throws -> (
        entry: BackupFolder.Entry, report: SavedBackup
    ) {
        let id = try client.clusterIDText()
        let previous = isFull ? nil : folder.newest(ofCluster: id)
        let (name, path) = try folder.begin(atMs: SystemClock.wallMs)
        let (writer, progress) = (PartWriter(path: path, previous: previous), BackupProgress())
        var outcome: BackupAttempts.Outcome
        do {
            outcome = try await progress.show("saving") {
                try await BackupAttempts(
                    client: client, cluster: cluster, writer: writer, previous: previous?.manifest, progress: progress
                ).run()
            }
            outcome.manifest.leads = client.leads
            outcome.manifest.clusterId = id
            let lineage = try await ClusterLineage.read(from: client)
            outcome.manifest.restoredFrom = lineage.isEmpty ? nil : lineage
            if verifies { try await BackupFolder.Entry(name: name, path: path, manifest: outcome.manifest).verify() }
            try folder.finish(name, outcome.manifest)
        } catch {
            folder.abandon(name)
            throw error
        }
        let entry = try folder.entry(named: name)
        var report = SavedBackup(entry, written: writer.written, elapsedMs: progress.elapsedMs)
        report.warnings = outcome.warning.map { [$0] }
        // The backup is whole without it, and the cluster's metric then shows too high an age.
        try? await BackupStatus.record(.saved, of: name, in: client)
        return (entry, report)
    }
}
