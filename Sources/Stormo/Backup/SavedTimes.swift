import QueueCore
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

    /// What is subtracted from the saved end of a delay or a lease.
    var shiftMs: Int64 { delayLeadMs - present.leadMs }

    /// A saved key of a queue with this cluster's deadlines. Any other key stays as it is.
    func withQueueTimes(_ item: KeyPart.Item) -> KeyPart.Item {
        guard shiftMs != 0 else { return item }
        let (key, value) = QueueTimes.shifted(Key(item.key), item.value, byMs: shiftMs)
        return KeyPart.Item(key: key.bytes, value: value, expiryMs: item.expiryMs)
    }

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
