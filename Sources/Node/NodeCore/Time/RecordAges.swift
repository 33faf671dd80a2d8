package import Wire

/// How old records are for retention. Only the hosts' clocks tell how long the cluster was off or asleep, and they may be wrong, so that
/// time counts after a probation, and not at all once the clocks have taken it back.
package struct RecordAges: Equatable, Sendable {
    let leads: LeadHistory
    /// The length of the outages that are on probation, in milliseconds.
    package let doubtedMs: UInt64

    /// The defaults are those of a cluster whose clocks were always right.
    package init(leads: LeadHistory = LeadHistory(), doubtedMs: UInt64 = 0) {
        (self.leads, self.doubtedMs) = (leads, doubtedMs)
    }

    /// The append time before which a record is older than `ageMs` both by the cluster's time and by the time of day.
    package func cutoffMs(ageMs: UInt64, atMs timeMs: UInt64) -> UInt64 {
        let elapsedMs = timeMs.less(Int64(clamping: ageMs))
        let datedMs =
            Mutation.withdrawnOutageAges.isOn ? .max : leads.clusterMs(ofTimeOfDayMs: elapsedMs.less(leads.leadMs))
        return min(datedMs, elapsedMs.less(Mutation.outageAgesAtOnce.isOn ? 0 : Int64(clamping: doubtedMs)))
    }
}
