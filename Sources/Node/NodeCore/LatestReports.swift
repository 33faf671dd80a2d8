import Wire

/// The latest report of each peer on one measure, with which a node compares its own.
struct LatestReports<Body> {
    private var reports: [(node: NodeID, body: Body, atMs: UInt64)] = []

    var isEmpty: Bool { reports.isEmpty }

    mutating func record(_ body: Body, of node: NodeID, nowMs: UInt64) {
        reports.removeAll { $0.node == node }
        reports.append((node, body, nowMs))
    }

    mutating func remove(where isObsolete: (_ node: NodeID, _ atMs: UInt64) -> Bool) {
        reports.removeAll { isObsolete($0.node, $0.atMs) }
    }

    /// Returns the peers whose reports pass a test, and `own` if it is set, in the order of their ids.
    func nodes(including own: NodeID?, where passes: (Body, _ atMs: UInt64) -> Bool) -> [NodeID] {
        var nodes = own.map { [$0] } ?? []
        for report in reports where passes(report.body, report.atMs) { nodes.append(report.node) }
        nodes.sort()
        return nodes
    }

    /// Whether the peers whose reports pass a test form a quorum for every key.
    func formQuorum(_ context: NodeContext, where passes: (Body, _ atMs: UInt64) -> Bool) -> Bool {
        context.peersFormQuorum { node in reports.contains { $0.node == node && passes($0.body, $0.atMs) } }
    }
}
