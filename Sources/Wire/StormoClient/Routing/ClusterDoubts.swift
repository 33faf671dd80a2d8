import Wire

extension ClusterState {
    /// Whether the node that says this has lost most of the ring. Then it is itself what is cut off: the others may well have a
    /// quorum among themselves.
    package var isSeenAlone: Bool {
        let alive = Set(members.lazy.filter { $0.state == .alive }.map(\.identity.id))
        let ring = ring?.members ?? []
        return !ring.isEmpty && ring.count(where: { alive.contains($0.id) }) * 2 <= ring.count
    }

    /// Whom to doubt, and whom no longer, by a node's word on who lives.
    ///
    /// One that is cut off is the only one to be doubted. Otherwise a client that reaches all of them would stay with the one that can do
    /// nothing, and ask nobody else.
    var doubts: [NodeID: Bool] {
        isSeenAlone
            ? [answeredBy: true] : Dictionary(members.map { ($0.identity.id, $0.state != .alive) }) { $1 }
    }
}
