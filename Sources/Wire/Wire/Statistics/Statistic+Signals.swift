extension Statistic {
    /// A gauge of this node.
    package static let signalSessions = Statistic("signal_sessions", "Clients whose waiting workers the node wakes.")
    /// Their clients read their queues again, and poll while the refusals last.
    package static let signalSessionsRefused = Statistic(
        "signal_sessions_refused_total", "Sessions of such clients that were refused or ended at a bound.")

    static let ofSignals = [signalSessions, signalSessionsRefused]
}
