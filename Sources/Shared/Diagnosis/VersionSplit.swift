import StormoClient
package import Wire
import WireTransport

/// The protocol versions of the members that refuse each other, as after the upgrade of only some hosts. Each of them runs and has
/// all its data, so nothing may be replaced or elected for them.
package struct VersionSplit: Sendable {
    private var versions: [NodeID: UInt16] = [:]

    /// The troubles that follow from a split.
    private static let consequences: Set<Problem.Kind> = [
        .noQuorum, .cutOff, .notConnected, .noData, .noPrimary, .notWritable, .underReplicated, .topicsUnknown,
        .queueUnavailable, .transactionStuck, .scheduledOverdue,
    ]

    package init() {}

    /// Both sides of the split; empty if there is none.
    var nodes: Set<NodeID> { Set(versions.keys) }

    /// Learns both versions from each refusal that a node reports.
    package mutating func record(_ report: PeerReport, of node: NodeID) {
        for peer in report.peers {
            guard let mismatch = peer.failure.flatMap(VersionMismatch.init(in:)) else { continue }
            (versions[peer.node], versions[node]) = (mismatch.own, mismatch.offered)
        }
    }

    /// Puts the split before the other problems, and makes the upgrade the remedy of its consequences.
    func explaining(_ problems: [Problem], _ labels: NodeLabels) -> [Problem] {
        guard let newest = versions.values.max() else { return problems }
        func names(_ nodes: some Sequence<NodeID>) -> String {
            nodes.map { labels[$0] }.sorted().joined(separator: ", ")
        }
        let sides = Dictionary(grouping: versions.keys) { versions[$0] ?? newest }.sorted { $0.key < $1.key }.map {
            "\(names($1)) \($1.count == 1 ? "speaks" : "speak") protocol version \($0) (\(VersionMismatch.releases(of: $0)))"
        }
        let older = names(versions.filter { $0.value < newest }.keys)
        let split = Problem(
            .wrongVersion, sides.joined(separator: ", and ") + ", so they refuse each other",
            fix: "upgrade \(older), and restart all services on their hosts; keep every data directory")
        return [split]
            + problems.filter { $0.kind != .differentVersions }.map {
                Self.consequences.contains($0.kind) ? Problem($0.kind, $0.text, fix: "upgrade \(older) first") : $0
            }
    }

    /// A gateway is no member, so only the nodes that refuse it know of it.
    static func refusedGateways(_ answers: ClusterAnswers) -> [Problem] {
        let refusing = answers.reportingNodes.filter { $0.statistics[.refusesGatewayVersion] == 1 }.map(\.name)
        guard let first = refusing.first, answers.split.versions.isEmpty else { return [] }
        return [
            Problem(
                .wrongVersion, "a gateway speaks another protocol version than the nodes, and serves nothing",
                fix: "the log of \(first) names it; install the nodes' release on its host, and restart it")
        ]
    }
}
