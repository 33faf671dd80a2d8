extension Statistic {
    package static let recentPauses = Statistic(
        "recent_pauses", "Pauses of the node's event loop of 200 ms or more in the last minute.")
    package static let recentPausedMs = Statistic(
        "recent_paused_ms", "Length of the pauses of the last minute together.")
    package static let recentPausesIn10s = Statistic("recent_pauses_in_10s", "Such pauses in the last ten seconds.")
    package static let recentSlowSyncIntervals = Statistic(
        "recent_slow_sync_intervals",
        "One-second intervals of the last ten in which syncs of the journal took over 50 ms on average.")
    package static let recentSlowSyncMs = Statistic("recent_slow_sync_ms", "Average time of a sync in those intervals.")
    package static let syncWaitMs = Statistic(
        "sync_wait_ms", "Time that the current sync of the journal has taken so far.")
    package static let diskStalled = Statistic(
        "disk_stalled", "1 while the current or the last sync of the journal has taken longer than a request may.")
    package static let withdrawn = Statistic(
        "withdrawn", "1 while the node leaves its clients and partitions to the others, because its disk is slow.")
    package static let withdrawals = Statistic("withdrawals_total", "Times the node has withdrawn.")
    package static let trailing = Statistic(
        "trailing",
        "1 while the node follows from outside the in-sync sets, because its disk is many times slower or it is distant."
    )
    package static let distant = Statistic(
        "distant", "1 while the node trails because it is many times farther from a quorum than its peers.")
    package static let recentPauseAgeMs = Statistic(
        "recent_pause_age_ms", "Time since the latest pause of the last minute.")
    package static let recentInSyncChanges = Statistic(
        "recent_in_sync_changes", "Changes of in-sync sets that the node proposed in the last minute.")
    package static let recentInSyncIntervals = Statistic(
        "recent_in_sync_intervals", "One-second intervals of the last minute with changes of in-sync sets.")
    package static let recentInSyncPartitions = Statistic(
        "recent_in_sync_partitions",
        "Most partitions that the node led during the last minute's changes of in-sync sets.")
    package static let recentInSyncAgeMs = Statistic(
        "recent_in_sync_age_ms", "Time since the latest change of an in-sync set in the last minute.")
    package static let recentRequestP99Us = Statistic(
        "recent_request_p99_us", "The p99 latency of the slowest kind of client request in the last minute.")
    package static let recentSlowIntervals = Statistic(
        "recent_slow_intervals", "One-second intervals of the last minute in which that kind of request took over 1 s.")
    package static let recentSlowAgeMs = Statistic("recent_slow_age_ms", "Time since the latest such request.")

    static let ofDelays = [
        recentPauses, recentPausedMs, recentPausesIn10s, recentSlowSyncIntervals, recentSlowSyncMs, syncWaitMs,
        withdrawn, withdrawals, recentPauseAgeMs, recentInSyncChanges, recentInSyncIntervals, recentInSyncPartitions,
        recentInSyncAgeMs, recentRequestP99Us, recentSlowIntervals, recentSlowAgeMs, trailing, distant,
        diskStalled,
    ]
}
