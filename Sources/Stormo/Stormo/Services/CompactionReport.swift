import CommandKit
import Settings
import StormoClient
import Wire

/// The progress and the output of `stormo node compact`.
struct CompactionReport: Encodable, Sendable {
    /// One node's compaction, followed through its statistics.
    struct Node: Encodable, Sendable {
        let name: String
        /// Disk space of the node's keys; absent if it could not be asked to compact.
        private(set) var bytesBefore: UInt64?
        /// Absent unless the compaction has finished.
        private(set) var bytesAfter: UInt64?
        /// Why it has not finished.
        private(set) var error: String?
        private(set) var rangesLeft: UInt64 = 0
        private var uptimeMs: UInt64 = 0
        private var mergeFailures: UInt64 = 0

        private enum CodingKeys: CodingKey { case name, bytesBefore, bytesAfter, error }

        init(name: String) { self.name = name }

        var isPending: Bool { bytesAfter == nil && error == nil }

        /// Records the statistics from before the request, or fails if the node cannot compact.
        mutating func begin(_ statistics: NodeStatistics) {
            if statistics[.storageCompactionRangesLeft] == nil {
                error = "it runs an older version, which has no compaction; upgrade it first"
            } else {
                bytesBefore = statistics[.storageRunBytes] ?? 0
                uptimeMs = statistics[.processUptimeMs] ?? 0
                mergeFailures = statistics[.storageMergeFailures] ?? 0
            }
        }

        /// Records statistics from after the request. A restart or a failure also leaves no ranges, so those are checked first.
        mutating func update(_ statistics: NodeStatistics) {
            let previousUptimeMs = uptimeMs
            uptimeMs = statistics[.processUptimeMs] ?? 0
            rangesLeft = statistics[.storageCompactionRangesLeft] ?? 0
            if uptimeMs < previousUptimeMs {
                error = "it restarted during the compaction; run the command again"
            } else if statistics[.storageMergeFailures] ?? 0 > mergeFailures {
                error = "a merge failed, because its disk is full or failing; run 'stormo doctor'"
            } else if rangesLeft == 0 {
                bytesAfter = statistics[.storageRunBytes] ?? 0
            }
        }

        mutating func fail(_ cause: ClientError) {
            error = "it is down or does not respond (\(cause.description)); check 'stormo status', then try again"
        }
    }

    var nodes: [Node]

    var progress: String {
        "compacting, key ranges left: "
            + nodes.filter(\.isPending).map { "\($0.rangesLeft) on \($0.name)" }.joined(separator: ", ")
    }

    var lines: [String] {
        var table = TextTable([
            .init("NODE"), .init("STATE"), .init("BEFORE", right: true), .init("AFTER", right: true),
        ])
        for node in nodes {
            let sizes = [node.bytesBefore, node.bytesAfter].map { $0.map { Text.size(bytes: $0) } ?? "-" }
            table.add([node.name, node.error == nil ? "done" : "failed"] + sizes)
        }
        let errors = nodes.compactMap { node in node.error.map { "\(node.name): \($0)" } }
        return (table.lines + errors).map(TerminalText.line)
    }
}
