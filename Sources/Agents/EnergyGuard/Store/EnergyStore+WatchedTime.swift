import StormoClient
import Wire

extension EnergyStore {
    /// Notes that a detector is watching the meters, and returns since when one has, ms since 1970. It is noted in the cluster: while that
    /// is out of reach, no meter is watched. `known` is what the caller noted last, nil at its start.
    func extendWatch(_ known: inout WatchedTime?) async throws(ClientError) -> Int64 {
        let nowMs = EnergyTime.nowMs()
        let key = EnergyKeys.detectorWatched
        if let known, nowMs - known.untilMs < settings.watchedEveryMs { return known.sinceMs }
        let last = known == nil ? decode(WatchedTime.self, try await client.get(key)?.value, key) : known
        var watched = last ?? WatchedTime(nowMs: nowMs)
        watched.extend(nowMs: nowMs, breakMaxMs: settings.watchBreakMaxMs)
        if let value = bytes(of: watched) { try await client.put(key, value) }
        known = watched
        return watched.sinceMs
    }
}
