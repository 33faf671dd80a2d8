import Wire

/// What all partitions of a node share about their heartbeats: how often they go out, and how each peer responds.
struct HeartbeatPace {
    /// Heartbeats stay more frequent than the second of silence after which a primary doubts its leadership.
    private static let stretchMax = 8

    /// The factor by which repeated heartbeats are rarer, so that their rate to a peer does not follow the number of partitions.
    private(set) var stretch: UInt64 = 1
    private var answeredMs: [NodeID: UInt64] = [:]
    private var disconnectedMs: [NodeID: UInt64] = [:]

    mutating func adapt(toAwake count: Int, turnsMax: Int) {
        stretch = UInt64(min(1 + count / turnsMax, Self.stretchMax))
    }

    mutating func recordAnswer(of node: NodeID, nowMs: UInt64) { answeredMs[node] = nowMs }

    mutating func recordConnection(of node: NodeID) { disconnectedMs[node] = nil }

    /// Whether a peer has answered for any partition.
    func hasAnswered(_ node: NodeID, withinMs: UInt64, nowMs: UInt64) -> Bool {
        answeredMs[node].map { nowMs < $0 + withinMs } ?? false
    }

    /// Returns when the first partition found the peer disconnected. The others need not wait for a timeout of their own.
    mutating func recordDisconnection(of node: NodeID, nowMs: UInt64) -> UInt64 {
        if let sinceMs = disconnectedMs[node] { return sinceMs }
        disconnectedMs[node] = nowMs
        return nowMs
    }
}
