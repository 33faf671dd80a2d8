import CommandKit

/// How the children of `stormo up` stand.
struct UpStatusLine: Sendable, Hashable {
    /// Time since the start, in milliseconds.
    var elapsedMs: UInt64
    /// Nodes that the cluster calls alive.
    var nodesAlive: Int
    /// Nodes.
    var nodes: Int
    /// Number of the ring; nil before there is one.
    var epoch: UInt32?
    /// Gateways that run.
    var gatewaysRunning: Int
    /// Gateways.
    var gateways: Int
    /// Agents that run.
    var agentsRunning: Int
    /// Agents.
    var agents: Int
    /// Children started again so far.
    var restarts: Int
    /// Processor time of all children in the last interval, in percent of one core; nil at first.
    var processorPercent: Int?
    /// Memory of all children, in bytes.
    var residentBytes: UInt64

    /// What changes only when something happens: worth a line of its own where there is no terminal.
    var change: String { changing.joined(separator: LiveLine.separator) }

    /// All of it, the most important first.
    var text: String {
        let seconds = elapsedMs / 1_000
        let clock = [seconds / 3_600, seconds / 60 % 60, seconds % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }
        var parts = changing + [clock.joined(separator: ":")]
        if let processorPercent { parts.append("cpu \(processorPercent) %") }
        parts.append("\(residentBytes >> 20) MiB")
        return parts.joined(separator: LiveLine.separator)
    }

    private var changing: [String] {
        var parts = ["nodes \(nodesAlive)/\(nodes)"]
        if gateways > 0 { parts.append("gateways \(gatewaysRunning)/\(gateways)") }
        if agents > 0 { parts.append("agents \(agentsRunning)/\(agents)") }
        if restarts > 0 { parts.append("restarts \(restarts)") }
        parts.append(epoch.map { "ring \($0)" } ?? "no ring yet")
        return parts
    }
}
