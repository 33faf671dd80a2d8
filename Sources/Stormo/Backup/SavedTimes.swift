import StormoClient
import Wire

/// Converts the times in a backup, which are those of the saved cluster, into times of the cluster that restores it.
struct SavedTimes: Sendable {
    let saved: LeadHistory
    let present: LeadHistory
    /// A cluster's own times still hold, even if it has withdrawn the lead that it saved as a mistake.
    private let isOwn: Bool

    init(in manifest: BackupManifest, for client: StormoClient) {
        (saved, present) = (manifest.leads, client.leads)
        isOwn = manifest.clusterId != nil && manifest.clusterId == client.cluster?.ring?.clusterID.description
    }

    /// The lead that turns the saved end of a delay into a time of day.
    var delayLeadMs: Int64 { isOwn ? present.leadMs : saved.leadMs }

    /// This cluster's time for a saved append time. Another cluster's keeps its time of day. Zero stays.
    func rebased(_ savedMs: UInt64) -> UInt64 {
        // A lead that this cluster has taken since does not concern what came before it.
        let sharedEndMs =
            present.periods.starts(with: saved.periods)
            ? present.periods.dropFirst(saved.periods.count).first?.fromMs : nil
        guard !isOwn, savedMs > sharedEndMs ?? 0 else { return savedMs }
        return present.clusterMs(ofTimeOfDayMs: saved.timeOfDayMs(ofClusterMs: savedMs))
    }
}
