package import Wire

/// The latest round trips of a node's requests for the other nodes' clocks.
package struct RoundTrips: Sendable {
    /// A slow link has lasted once so many round trips in a row were slow. There is one each second in a small cluster.
    private static let keptPerPeer = 8
    /// A peer that has not answered for this long is forgotten. The largest cluster polls each peer within 16 s.
    private static let silenceMsMax: UInt64 = 20_000

    private var peers: [(node: NodeID, latestMs: [UInt64], heardMs: UInt64)] = []

    package init() {}

    /// `receivedMs` is by the monotonic clock.
    package mutating func record(_ roundTripMs: UInt64, of node: NodeID, receivedMs: UInt64) {
        peers.removeAll { $0.heardMs + Self.silenceMsMax < receivedMs }
        let earlierMs = peers.first { $0.node == node }?.latestMs ?? []
        peers.removeAll { $0.node == node }
        peers.append((node, earlierMs.suffix(Self.keptPerPeer - 1) + [roundTripMs], receivedMs))
    }

    /// The shortest of a peer's latest round trips; nil until it has answered often enough.
    func bestMs(of node: NodeID, atMs nowMs: UInt64) -> UInt64? {
        guard let peer = peers.first(where: { $0.node == node }), peer.latestMs.count == Self.keptPerPeer,
            peer.heardMs + Self.silenceMsMax >= nowMs
        else { return nil }
        return peer.latestMs.min()
    }

    /// The round trip within which half of the peers have answered at least once lately; nil until one has answered often enough.
    /// A busy moment does not raise it, nor does one distant peer among two or more.
    package func typicalMs(atMs nowMs: UInt64) -> UInt64? {
        let allMs = peers.compactMap { bestMs(of: $0.node, atMs: nowMs) }.sorted()
        return allMs.isEmpty ? nil : allMs[(allMs.count - 1) / 2]
    }
}
