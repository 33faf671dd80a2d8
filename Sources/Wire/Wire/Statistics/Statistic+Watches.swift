extension Statistic {
    package static let memoryWatchesBytes = Statistic("memory_watches_bytes", "Size of the values that watches keep.")
    package static let watches = Statistic("watches", "Key prefixes that the node watches for clients.")
    package static let watchedKeys = Statistic("watched_keys", "Single keys that the node watches for gateways.")
    package static let watchSubscriptions = Statistic(
        "watch_subscriptions", "Key prefixes of which the node reports changes to others.")

    /// A gauge, so that `status` can tell a present shortage from a past one.
    package static let watchesFull = Statistic(
        "watches_full", "1 if the node has refused a watch at a limit within the last minute.")
    /// The watches report these expiries later.
    package static let watchExpiryLag = Statistic(
        "watch_expiry_lag_ms", "Age of the oldest expiry that a watch may not have reported yet.")

    static let ofWatches = [memoryWatchesBytes, watches, watchedKeys, watchSubscriptions, watchesFull, watchExpiryLag]
}
