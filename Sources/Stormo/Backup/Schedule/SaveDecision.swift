import Diagnosis
import StormoClient
import Wire

/// Whether a schedule may save and copy a cluster now. After a disaster it meets a new cluster before the operator has restored
/// it, and a backup of that one would pass for the newest, here and off-site.
enum SaveDecision: Equatable, Sendable {
    case save
    /// There is nothing to save yet, for this reason.
    case wait(String)
    /// The cluster has data that stays unsaved until an operator acts.
    case refuse(BackupError)

    /// - Parameter strangers: see `BackupOwners.strangers(to:)`.
    init(hasData: Bool, isBeingRestored: Bool, strangers: [BackupFolder.Entry], path: String) {
        if isBeingRestored {
            self = .wait("a restore has not ended")
        } else if !hasData {
            let hint = strangers.first.map { "; \(path) has another cluster's backup to restore, \($0.label)" }
            self = .wait("the cluster has no keys, topics or queues" + (hint ?? ""))
        } else {
            self = strangers.isEmpty ? .save : .refuse(.otherClusters(path: path, newest: strangers.map(\.label)))
        }
    }

    /// Asks the cluster in the order in which a restore ends, so that restored data is never seen without its lineage.
    static func read(for save: BackupSave, from client: StormoClient) async throws -> SaveDecision {
        let hasData = try await BackupRetry.run { try await client.exampleOfData() } != nil
        let isBeingRestored = try await BackupRetry.run { try await UnfinishedRestore.backup(in: client) } != nil
        var cluster = BackupOwners.Cluster(id: try client.clusterIDText(), name: save.cluster)
        let owners = BackupOwners(save.folder.readableEntries())
        if hasData, !isBeingRestored, !owners.strangers(to: cluster).isEmpty {
            cluster.lineage = try await ClusterLineage.read(from: client)
            let topics = try await BackupRetry.run { try await client.topics() }
            let ancestors = try await pipelined(topics, inFlightMax: 64) { topic in
                try await BackupRetry.run { try await client.origin(of: topic) }?.ancestors ?? []
            }.joined()
            cluster.ancestorTopics = Set(ancestors.map { "\($0.id)" })
        }
        return SaveDecision(
            hasData: hasData, isBeingRestored: isBeingRestored, strangers: owners.strangers(to: cluster),
            path: save.folder.path)
    }
}
