extension ClusterState {
    /// The members of the ring, in the layout in force and the next one, each with the address that it has now. The ring
    /// itself keeps the addresses of the time when it was decided: a node that was restarted with another one stays in it.
    /// Zones are the configured ones, also where the ring has split them by host.
    public var ringMembers: [RingMember] {
        let addresses = Dictionary(members.map { ($0.identity.id, $0.identity.address) }) { first, _ in first }
        let configured = (ring?.layout.configuredMembers ?? []) + (ring?.next?.configuredMembers ?? [])
        return (ring?.allMembers ?? []).map { member in
            var member = configured.first { $0.id == member.id } ?? member
            if let address = addresses[member.id], !address.isEmpty { member.address = address }
            return member
        }
    }

    /// The members of the ring that an operator means by a name, an id or an address, the living first: while a reinstalled
    /// node takes the place of what it was before, both have its name.
    public func ringMembers(called name: String) -> [RingMember] {
        let found = ringMembers.filter { $0.isCalled(name) }
        return found.filter { state(of: $0.id) == .alive } + found.filter { state(of: $0.id) != .alive }
    }

    /// The nodes that may hold data: the members of the ring, and other nodes that are alive.
    public var dataNodes: [NodeID] {
        let inRing = ring?.allMembers.map(\.id) ?? []
        let others = members.filter { $0.identity.role == .node && $0.state == .alive }.map(\.identity.id)
        return inRing + others.filter { !inRing.contains($0) }
    }

    /// What the membership says of a node; nil of one that it does not know.
    public func state(of node: NodeID) -> MemberState? { members.first { $0.identity.id == node }?.state }

    /// The same in a word, `unknown` of one that it does not know.
    public func stateText(of node: NodeID) -> String { state(of: node).map { "\($0)" } ?? "unknown" }
}
