package import Wire

/// What the core has to know of the hosts' clocks, to tell how old something is.
package struct ClockHistory: Equatable, Sendable {
    let leads: LeadHistory
    package let steps: TimeSteps

    /// The defaults are those of a cluster that has always run, with right clocks.
    package init(leads: LeadHistory = LeadHistory(), steps: TimeSteps = TimeSteps()) {
        (self.leads, self.steps) = (leads, steps)
    }

    /// The append time before which a record is older than `ageMs` both by the cluster's time and by the time of day. An outage counts
    /// after its probation, and not at all once the clocks have taken it back.
    package func cutoffMs(ageMs: UInt64, atMs timeMs: UInt64) -> UInt64 {
        let elapsedMs = timeMs.less(Int64(clamping: ageMs))
        let datedMs =
            Mutation.withdrawnOutageAges.isOn ? .max : leads.clusterMs(ofTimeOfDayMs: elapsedMs.less(leads.leadMs))
        let doubtedMs = Mutation.outageAgesAtOnce.isOn ? 0 : steps.doubtedMs(atMs: timeMs)
        return min(datedMs, elapsedMs.less(Int64(clamping: doubtedMs)))
    }
}
