import Settings
import Wire

/// Judges the speed of a node's disk by its latest syncs.
struct DiskSpeed {
    /// So many of the last ten seconds must have had slow syncs: a single stall is no finding.
    private static let slowSecondsMin: UInt64 = 5
    /// A sync that has lasted this long hangs, in milliseconds.
    private static let hungMsMin: UInt64 = 2_000

    private let statistics: NodeStatistics

    init(_ statistics: NodeStatistics) { self.statistics = statistics }

    /// Whether writes that wait for this disk time out.
    var isStalled: Bool { statistics[.diskStalled] ?? 0 > 0 }

    /// A publish waits for up to two syncs, and by default for ten seconds.
    var outlastsPublishes: Bool { max(statistics[.syncWaitMs] ?? 0, statistics[.recentSlowSyncMs] ?? 0) >= 5_000 }

    /// The finding about the node of this name; nil if its disk is quick enough.
    func problem(of node: String) -> Problem? {
        let isWithdrawn = statistics[.withdrawn] == 1 && statistics[.clockAheadAlone] ?? 0 == 0
        guard let symptom = symptom ?? (isWithdrawn ? "is much slower than those of the other nodes" : nil) else {
            return nil
        }
        let waiting =
            statistics[.trailing] == 1 ? "writes wait for it when another node fails" : "every write waits for it"
        let effect =
            isWithdrawn ? "\(node) has withdrawn, and the other nodes serve in its place" : waiting
        return Problem(
            .slowDisk, "the disk of \(node) \(symptom): \(effect)",
            fix: "on \(node): iostat -x 5 and dmesg; move other work to another disk, or the data to an SSD")
    }

    private var symptom: String? {
        // A disk that takes no writes is reported as such.
        if let waitMs = statistics[.syncWaitMs], waitMs >= Self.hungMsMin, statistics[.storageReadOnly] != 1 {
            return "has not finished a sync for \(Text.duration(ms: waitMs))"
        }
        return slowSyncMs.map { "takes \(Text.time(ms: $0)) for a sync" }
            ?? (isStalled ? "takes longer for a sync than a request may" : nil)
    }

    private var slowSyncMs: Double? {
        guard statistics[.recentSlowSyncIntervals] ?? 0 >= Self.slowSecondsMin else { return nil }
        return statistics[.recentSlowSyncMs].map { Double($0) }
    }
}
