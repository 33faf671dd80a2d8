import Settings
import StormoClient
import Wire

/// Finds wrong clocks by what the nodes say of each other's.
struct ClockComparison {
    private let labels: NodeLabels
    private let nodes: [NodeID]
    /// By how much the clock of a node is ahead of another's, by observer and observed.
    private let aheadMs: [NodeID: [NodeID: Int64]]
    private let driftMaxMs: UInt64

    /// Compares the clocks of the members of the ring that live.
    init(_ answers: ClusterAnswers, _ labels: NodeLabels) {
        self.labels = labels
        let nodes = answers.cluster.ringMembers.map(\.id).filter { answers.cluster.state(of: $0) == .alive }
        self.nodes = nodes
        aheadMs = answers.peers.mapValues { report in
            let peers = report.peers.filter { nodes.contains($0.node) }.compactMap { peer in
                peer.clockMs.map { (peer.node, Int64(clamping: $0) - Int64(clamping: report.clockMs)) }
            }
            return Dictionary(peers) { first, _ in first }
        }
        driftMaxMs = answers.peers.values.map(\.clockDriftMaxMs).min() ?? .max
    }

    /// By how much a node is ahead of another, as either of them says; nil when neither does.
    private func ahead(_ node: NodeID, of other: NodeID) -> Int64? {
        aheadMs[other]?[node] ?? aheadMs[node]?[other].map { -$0 }
    }

    /// By how much a node's clock is ahead of each other one.
    private func differences(of node: NodeID) -> [Int64] {
        nodes.filter { $0 != node }.compactMap { ahead(node, of: $0) }
    }

    /// The nodes whose clocks most others disagree with: all of them when there is no majority.
    var wrongNodes: [NodeID] {
        nodes.filter { node in
            let differences = differences(of: node)
            return 2 * differences.count { $0.magnitude > driftMaxMs } > differences.count
        }
    }

    /// One line for each wrong clock, or one for all when nobody can say which is wrong.
    var problems: [Problem] {
        let wrong = wrongNodes
        guard !wrong.isEmpty else { return [] }
        guard 2 * wrong.count < nodes.count else {
            let largest = nodes.flatMap(differences).map(\.magnitude).max() ?? 0
            let names = nodes.map { labels[$0] }.sorted().joined(separator: ", ")
            return [
                Problem(
                    .wrongClock, "the clocks of \(names) are up to \(Self.text(largest)) apart",
                    fix: "set them right (NTP): timedatectl set-ntp true")
            ]
        }
        return wrong.map { node in
            let sorted = differences(of: node).sorted()
            let median = sorted[sorted.count / 2]
            return Problem(
                .wrongClock,
                "the clock of \(labels[node]) is \(Self.text(median.magnitude)) \(median > 0 ? "ahead" : "behind")",
                fix: "set it right (NTP): timedatectl set-ntp true"
            )
        }
    }

    static func text(_ ms: UInt64) -> String {
        ms < 60_000 ? "\(Text.fixed(Double(ms) / 1_000, digits: 1)) s" : Text.duration(ms: (ms + 500) / 1_000 * 1_000)
    }
}
