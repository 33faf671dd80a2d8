/// Which clusters have backups in a directory, by their manifests alone.
///
/// A cluster that is rebuilt after a disaster, or restored for a rehearsal, has the name of the original and often its directory.
/// Only the id differs. Backups from before 0.5.0 and salvaged ones have no id, but the id of a topic exists in one cluster only,
/// so a shared topic shows where they belong.
struct BackupOwners: Sendable {
    /// A running cluster that is about to be saved.
    struct Cluster: Sendable {
        var id: String
        var name: String
        /// See `ClusterLineage`.
        var lineage: [String] = []
        /// The ids of the topics from which its own were restored: the only trace of a restore by 0.5.0.
        var ancestorTopics: Set<String> = []
    }

    /// The backups of each cluster.
    private let backups: [String: [BackupFolder.Entry]]

    init(_ entries: [BackupFolder.Entry]) {
        var clusterOfTopic: [String: String] = [:]
        for entry in entries {
            guard let id = entry.manifest.clusterId else { continue }
            for topic in entry.manifest.topics { clusterOfTopic[topic.id] = id }
        }
        backups = Dictionary(grouping: entries) { entry in
            let byTopic = entry.manifest.topics.compactMap { clusterOfTopic[$0.id] }.first
            return entry.manifest.clusterId ?? byTopic ?? entry.manifest.owner
        }
    }

    /// The newest backup of each cluster, newest first.
    var newest: [BackupFolder.Entry] { Self.newest(in: backups) }

    /// The newest backup of each cluster that keeps a schedule of `cluster` out of the directory.
    ///
    /// A cluster that already has a backup here is never kept out. Otherwise one backup of a rehearsal would stop the original's.
    func strangers(to cluster: Cluster) -> [BackupFolder.Entry] {
        guard backups[cluster.id] == nil else { return [] }
        func isRelated(_ manifest: BackupManifest) -> Bool {
            cluster.lineage.contains(manifest.owner)
                || manifest.topics.contains { cluster.ancestorTopics.contains($0.id) }
        }
        let related = backups.values.joined().map(\.manifest).filter(isRelated)
        let known = Set(related.flatMap { [$0.owner] + ($0.restoredFrom ?? []) })
        let others = backups.filter { owner, entries in
            // Its own backups from before an upgrade look like these.
            let mayBeOwn = entries.allSatisfy { $0.manifest.clusterId == nil && $0.manifest.cluster == cluster.name }
            return !mayBeOwn && !known.contains(owner)
        }
        return Self.newest(in: others)
    }

    private static func newest(in backups: [String: [BackupFolder.Entry]]) -> [BackupFolder.Entry] {
        backups.values.compactMap { $0.max { $0.isOlder(than: $1) } }.sorted { $1.isOlder(than: $0) }
    }
}

extension BackupFolder.Entry {
    /// The manifest decides, because a folder can be renamed.
    func isOlder(than other: Self) -> Bool { (manifest.startedMs, name) < (other.manifest.startedMs, other.name) }

    /// Its name, and what an operator needs to tell it from another cluster's backup.
    var label: String {
        let id = manifest.clusterId.map { "id \($0)" } ?? "no id"
        return "\(name) (cluster '\(manifest.cluster)', \(id): \(SavedBackup(self).summary))"
    }
}
