import Settings
import StormoClient
import Wire

/// The state of the sorted runs that hold the nodes' keys.
package struct KeyStorageHealth {
    /// Up to 12 runs in a key range are normal, and at 24 flushes wait for merges.
    private static let rangeRunsMax: UInt64 = 18
    /// Up to 40 % are normal under load.
    private static let deadPercentMax = 60.0
    /// Less dead space is not worth an operator's time, whatever its share.
    private static let deadBytesMin: UInt64 = 1 << 30

    private(set) var problems: [Problem] = []
    /// Compactions in progress, which need no action.
    package private(set) var notes: [String] = []
    /// The totals of all nodes that report runs; nil if none does.
    package private(set) var summary: String?

    /// Evaluates the statistics of the nodes that responded.
    package init(_ answers: ClusterAnswers) {
        let labels = NodeLabels(answers.cluster.ringMembers)
        let nodes = answers.statistics.compactMap { report in
            (try? report.statistics.get()).map { (member: report.member, statistics: $0) }
        }.filter { $0.statistics[.storageRuns] != nil }.sorted { $0.member.name < $1.member.name }
        guard !nodes.isEmpty else { return }
        for (member, statistics) in nodes {
            let isFailing = checkFailures(at: labels[member.id], statistics)
            if !isFailing {
                checkMerges(at: labels[member.id], statistics)
                checkDeadSpace(of: member, label: labels[member.id], statistics)
            }
        }
        func total(_ statistic: Statistic) -> UInt64 { nodes.reduce(0) { $0 + ($1.statistics[statistic] ?? 0) } }
        let runs = total(.storageRuns)
        let count = answers.statistics.count
        summary =
            "\(Text.size(bytes: total(.storageRunBytes))) in \(Text.grouped(Double(runs))) \(runs == 1 ? "run" : "runs"), "
            + "\(Text.size(bytes: total(.storageMergeDebtBytes))) of merge debt, "
            + "\(Text.size(bytes: total(.storageDeadBytes))) of dead space"
            + (nodes.count < count ? ", as far as \(nodes.count) of \(count) nodes report" : "")
    }

    /// Returns whether the disk holds up merges, in which case neither fewer writes nor a compaction would help.
    private mutating func checkFailures(at node: String, _ statistics: NodeStatistics) -> Bool {
        if let ranges = statistics[.storageRangesRepaired], ranges > 0 {
            notes.append(
                "\(node) has repaired \(ranges) damaged \(ranges == 1 ? "range" : "ranges") of keys since its start: check its disk"
            )
        }
        let file =
            statistics[.storageFailingFile].map { " in runs/\($0).\($0.isMultiple(of: 2) ? "run" : "values")" } ?? ""
        if let runs = statistics[.storageRunsDamaged], runs > 0 {
            problems.append(
                Problem(
                    .damagedData, "\(node) has damaged keys to repair\(file)",
                    fix:
                        "start all other nodes, and replace none: it needs a majority of each key's replicas besides itself, and free disk space. With fewer than three replicas, see 'stormo backup salvage --help'"
                ))
        } else if let setbacks = statistics[.storageSetbacks], setbacks > 0 {
            problems.append(
                Problem(
                    .mergesBehind, "background work on \(node)'s keys fails with a disk error\(file)",
                    fix:
                        "its log has the error; check the disk and the file's permissions, and replace the node if the error persists"
                ))
        } else {
            return false
        }
        return true
    }

    private mutating func checkMerges(at node: String, _ statistics: NodeStatistics) {
        guard let runs = statistics[.storageRangeRunsMax], runs > Self.rangeRunsMax else { return }
        let debt = Text.size(bytes: statistics[.storageMergeDebtBytes] ?? 0)
        problems.append(
            Problem(
                .mergesBehind, "merges on \(node) are behind by \(debt), and a key range has \(runs) runs",
                fix: "check its free disk space; then write less, add nodes (stormo ring add), or give it a faster disk"
            ))
    }

    private mutating func checkDeadSpace(of member: RingMember, label: String, _ statistics: NodeStatistics) {
        if let left = statistics[.storageCompactionRangesLeft], left > 0 {
            return notes.append("\(label) is compacting its keys; key ranges left: \(left)")
        }
        guard let dead = statistics[.storageDeadBytes], dead >= Self.deadBytesMin,
            let size = statistics[.storageRunBytes], 100 * Double(dead) > Self.deadPercentMax * Double(size)
        else { return }
        problems.append(
            Problem(
                .deadSpace,
                "overwritten and deleted keys take about \(Text.size(bytes: dead)) of \(Text.size(bytes: size)) on \(label)",
                fix: "run 'stormo node compact \(member.name)' to free that space now"))
    }
}
