import Settings
import StormoClient
import Wire

/// Finds nodes that answer but delay their clients, in what they report of their last minute.
///
/// A delay must recur to count: one stall, a failover or a restart is not a finding. It is a problem while it goes on, and a note for
/// the rest of the minute.
package struct Delays {
    /// A delay whose last occurrence is older has ended, in milliseconds.
    private static let ongoingMs: UInt64 = 10_000
    private static let pausesMin: UInt64 = 3
    private static let pausedMsMin: UInt64 = 4_000
    /// So many pauses within ten seconds count whatever their sum.
    private static let frequentPausesMin: UInt64 = 6
    /// Seconds of the minute in which in-sync sets changed.
    private static let changeIntervalsMin: UInt64 = 10
    /// A restart of a follower changes a partition twice, and a move three times.
    private static let changesPerPartitionMin: UInt64 = 6
    private static let p99UsMax: UInt64 = 1_000_000
    /// Seconds of the minute in which slow requests ended.
    private static let slowIntervalsMin: UInt64 = 5

    /// The delays that go on.
    private(set) var problems: [Problem] = []
    /// The delays that have ended.
    package private(set) var notes: [String] = []

    /// Reads the nodes' statistics of the last minute.
    package init(_ answers: ClusterAnswers) {
        let nodes = answers.reportingNodes
        // Causes come before their symptoms.
        problems = nodes.compactMap { Self.slowedWrites(at: $0.name, $0.statistics) }
        for (find, age) in [
            (Self.pauses, Statistic.recentPauseAgeMs), (Self.flapping, Statistic.recentInSyncAgeMs),
            (Self.slowRequests, Statistic.recentSlowAgeMs),
        ] {
            for (name, statistics) in nodes {
                guard let ageMs = statistics[age], let problem = find(name, statistics) else { continue }
                if ageMs < Self.ongoingMs {
                    problems.append(problem)
                } else {
                    notes.append("\(problem.text); that ended \(Text.duration(ms: ageMs)) ago")
                }
            }
        }
    }

    // The node decides itself when its waits are worth reporting, and for how long.
    private static func slowedWrites(at node: String, _ statistics: NodeStatistics) -> Problem? {
        let cause: (text: String, fix: String)
        if statistics[.writesSlowedByFlush] == 1 {
            cause = (
                "data arrives faster than it can be flushed to the database",
                "write less, add nodes (stormo ring add), or give \(node) a faster disk or more CPU"
            )
        } else if statistics[.writesSlowedByJournal] == 1 {
            cause = (
                "data arrives faster than its disk can sync the journal",
                "on \(node): iostat -x 5; move other work to another disk, or the data to an SSD"
            )
        } else if statistics[.writesSlowedByReplicas] == 1 {
            cause = (
                "large values arrive faster than the replicas acknowledge them",
                "send fewer large values at a time, or check the network and the disks of the other nodes"
            )
        } else if statistics[.publishesSlowed] == 1 {
            cause = (
                "records are published faster than its disk can store them",
                "publish less, add nodes (stormo ring add), or give \(node) a faster disk"
            )
        } else {
            return nil
        }
        return Problem(.writesSlowed, "\(node) slows its writers: \(cause.text)", fix: cause.fix)
    }

    private static func pauses(of node: String, _ statistics: NodeStatistics) -> Problem? {
        guard let count = statistics[.recentPauses], count >= pausesMin,
            let pausedMs = statistics[.recentPausedMs],
            pausedMs >= pausedMsMin || statistics[.recentPausesIn10s] ?? 0 >= frequentPausesMin
        else { return nil }
        return Problem(
            .nodePaused,
            "\(node) was paused \(count) times in the last minute, for \(Text.duration(ms: pausedMs)) in all",
            fix: "on \(node): vmstat 1; look for swapping, CPU steal, a CPU quota or an overloaded host")
    }

    private static func flapping(at node: String, _ statistics: NodeStatistics) -> Problem? {
        guard let changes = statistics[.recentInSyncChanges],
            changes / max(1, statistics[.recentInSyncPartitions] ?? 0) >= changesPerPartitionMin,
            statistics[.recentInSyncIntervals] ?? 0 >= changeIntervalsMin
        else { return nil }
        return Problem(
            .inSyncFlapping, "the in-sync sets of \(node)'s partitions changed \(changes) times in the last minute",
            fix: "check the CPU, disk and network of \(node) and of the followers that its log names")
    }

    private static func slowRequests(at node: String, _ statistics: NodeStatistics) -> Problem? {
        guard let p99Us = statistics[.recentRequestP99Us], p99Us > p99UsMax,
            statistics[.recentSlowIntervals] ?? 0 >= slowIntervalsMin
        else { return nil }
        return Problem(
            .slowRequests,
            "requests to \(node) had a p99 of \(Text.fixed(Double(p99Us) / 1e6, digits: 1)) s in the last minute",
            fix: "run 'stormo trace' to see where the time goes")
    }
}
