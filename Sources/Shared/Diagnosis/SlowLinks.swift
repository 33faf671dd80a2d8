import Wire

/// Names the nodes that are much farther from their peers than most are. A distant site may be deliberate, so these are notes.
package struct SlowLinks {
    /// A shorter round trip adds less to a publish than its syncs do.
    private static let slowMsMin: UInt64 = 20
    private static let factorMin: UInt64 = 5

    /// One for each such node.
    package let notes: [String]

    /// Reads the round trips that the nodes report.
    package init(_ answers: ClusterAnswers) {
        let nodes = answers.reportingNodes.compactMap { node in
            node.statistics[.peerRoundTrip].map { (name: node.name, ms: $0, isDistant: node.statistics[.distant] == 1) }
        }
        let usualMs = nodes.isEmpty ? 0 : nodes.map(\.ms).sorted()[(nodes.count - 1) / 2]
        notes = nodes.filter {
            $0.ms >= max($0.isDistant ? 1 : Self.slowMsMin, ($0.isDistant ? 2 : Self.factorMin) * usualMs)
        }.map {
            "\($0.name) is behind a slow link: its round trips take \($0.ms) ms, and those of most nodes \(max(usualMs, 1)) ms "
                + "or less; "
                + ($0.isDistant
                    ? "it gets every write, but publishes wait for it only where the other replicas span no two zones"
                    : "publishes wait for it while it is in sync")
        }
    }
}
