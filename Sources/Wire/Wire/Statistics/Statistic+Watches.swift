extension Statistic {
    /// A gauge, so that `status` can tell a present shortage from a past one.
    package static let watchesFull = Statistic(
        "watches_full", "1 if the node has refused a watch at a limit within the last minute.")
    /// The watches report these expiries later.
    package static let watchExpiryLag = Statistic(
        "watch_expiry_lag_ms", "Age of the oldest expiry that a watch may not have reported yet.")

    static let ofWatches = [watchesFull, watchExpiryLag]
}
