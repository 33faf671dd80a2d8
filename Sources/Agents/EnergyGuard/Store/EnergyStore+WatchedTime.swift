import ApplicationKit
import StormoClient
import Wire

extension EnergyStore {
    /// Records in the cluster that a detector is watching the meters: while the cluster is unreachable, no meter is watched.
    /// `known` is the previous result, nil at the start.
    func extendWatch(_ known: WatchedTime?) async throws(ClientError) -> WatchedTime {
        let nowMs = EnergyTime.nowMs()
        let key = EnergyKeys.detectorWatched
        if let known, nowMs - known.untilMs < settings.watchedEveryMs { return known }
        let last = known == nil ? try await documents.read(WatchedTime.self, at: key) : known
        var watched = last ?? WatchedTime(nowMs: nowMs)
        watched.extend(nowMs: nowMs, breakMaxMs: settings.watchBreakMaxMs)
        try await documents.overwrite(key, with: watched)
        return watched
    }
}
