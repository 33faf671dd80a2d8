import ApplicationKit
import Logging
import StormoClient
import Wire
import WireTransport

extension EnergyStore {
    /// Removes the alerts for which there is no room, when enough were stored since that was done.
    ///
    /// It reads all alerts and the tombstones of the last day's, which keeps every node busy for a second or more. In the background it
    /// therefore takes small steps with pauses.
    func trimNotifications(afterStoring stored: Int, isInBackground: Bool) async throws(ClientError) {
        guard
            raisedSinceTrim.add(
                stored, every: settings.notificationsTrimEvery, pauseMs: settings.notificationsTrimPauseMs,
                nowMs: SystemClock.monotonicMs)
        else { return }
        let pace = WritePace(intervalMs: settings.trimStepEveryMs)
        let deadlineMs = isInBackground ? EnergyTime.nowMs() + settings.trimPatienceMs : 0
        var present: [AlertDocument] = []
        var versions: [String: Ballot] = [:]
        var (keptCount, removed) = (0, 0)
        var pages = KeyPages(cluster, prefix: EnergyKeys.alertsPrefix)
        while pages.resumeAfter != nil {
            let isPaced = await pace.wait(slackMs: deadlineMs - EnergyTime.nowMs())
            for item in try await pages.next(limit: isPaced ? settings.trimScannedPerStep : settings.listMax) ?? [] {
                guard let stored = VersionedValue(item.cell),
                    let alert = try documents.decode(AlertDocument.self, stored.value, item.key)
                else { continue }
                present.append(alert)
                versions[alert.id] = stored.version
            }
            guard pages.resumeAfter == nil || present.count >= keptCount + settings.listMax else { continue }
            let (kept, surplus) = NotificationList.divided(
                present, kept: settings.notificationsMax, lasting: settings.lastingNotificationsMax)
            (present, keptCount) = (kept, kept.count)
            let found = surplus.compactMap { alert in versions.removeValue(forKey: alert.id).map { (alert.id, $0) } }
            removed += try await remove(found, at: pace, untilMs: deadlineMs)
        }
        if removed > 0 { logger.info("removed the oldest notifications", metadata: ["removed": "\(removed)"]) }
    }

    /// Removes alerts and says how many. One that has changed since it was read stays: it may be firing again.
    private func remove(_ alerts: [(id: String, version: Ballot)], at pace: WritePace, untilMs: Int64)
        async throws(ClientError) -> Int
    {
        var removed = 0
        try await pace.spread(alerts, groupMax: settings.trimRemovedPerStep, deadlineMs: { _ in untilMs }) {
            group throws(ClientError) in
            removed += try await pipelined(group, inFlightMax: settings.inFlightMax) { alert throws(ClientError) in
                try await self.cluster.delete(EnergyKeys.alert(id: alert.id), if: .version(alert.version)).applied
            }.count { $0 }
        }
        return removed
    }
}
