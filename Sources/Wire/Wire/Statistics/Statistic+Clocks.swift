extension Statistic {
    /// Without a sign, as all statistics.
    package static let clockCorrection = Statistic(
        "clock_correction_ms", "By how much the cluster's time of day differs from the clock of the node's host.")
    /// Zero without a leap.
    package static let clockLeap = Statistic(
        "clock_leap_ms", "By how much most hosts' clocks have leapt ahead, while dated timers do not follow them.")
    /// Meaningful only beside `clockLeap`.
    package static let clockLeapWait = Statistic(
        "clock_leap_wait_ms", "Time until dated timers follow the leap of the hosts' clocks.")
    /// The same on all nodes.
    package static let clockLead = Statistic(
        "clock_lead_ms", "By how much versions are ahead of the time of day, because the clocks once were.")
    /// Zero while `clockLead` is not.
    package static let clockLag = Statistic(
        "clock_lag_ms", "By how much versions are behind the time of day, because the clocks once were.")
    /// Zero during the first seconds of a start.
    package static let clockUnknown = Statistic(
        "clock_unknown", "1 while the node has not heard enough others to know the cluster's time.")
    /// Zero within the allowed drift.
    package static let clockAheadAlone = Statistic(
        "clock_ahead_alone_ms", "By how much the node or its data directory is ahead of the other nodes' time.")
    /// Measured by the requests for clocks, and absent in a node's first seconds.
    package static let peerRoundTrip = Statistic(
        "peer_round_trip_ms", "The round trip within which half of the other nodes have answered lately.")
    package static let clockOutageDoubted = Statistic(
        "clock_outage_doubted_ms",
        "The length of a recent outage or suspension that expiries, delays and retention do not count yet.")

    static let ofClocks = [
        clockCorrection, clockLeap, clockLeapWait, clockLead, clockLag, clockUnknown, clockAheadAlone, peerRoundTrip,
        clockOutageDoubted,
    ]
}
