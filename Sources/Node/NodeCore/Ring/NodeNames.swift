import Wire

/// Finds the nodes that an operator means in a change of the ring. A reinstalled host has the name, and mostly the address,
/// of the node that it was before: which of the two is meant follows from what is to become of it.
struct NodeNames {
    /// The ring in force.
    let ring: Ring
    /// All that the membership knows.
    let members: [MemberInfo]

    /// The ring's members with the addresses that they have now: the ring keeps those that they had when it was decided.
    var ringMembers: [RingMember] {
        ring.layout.configuredMembers.map { member in
            var member = member
            if let known = identity(of: member.id), !known.address.isEmpty { member.address = known.address }
            return member
        }
    }

    /// The members that a name stands for: one node, all nodes of a host, or those of several such names between commas.
    func leavingNodes(_ name: String) throws(RingRefusal) -> [RingMember] {
        try each(in: name) { name throws(RingRefusal) in
            if let nodes = NodeName.nodes(onHost: name, among: ringMembers, name: \.name) { return nodes }
            return [try leaving(name)]
        }
    }

    /// The members that a replacement takes out. Of a host with lost nodes, only those go: it may have lost single disks.
    func replacedNodes(_ name: String) throws(RingRefusal) -> [RingMember] {
        try each(in: name) { name throws(RingRefusal) in
            let nodes = try leavingNodes(name)
            let lost = nodes.filter { node in !members.contains { $0.identity.id == node.id && $0.state == .alive } }
            return lost.isEmpty ? nodes : lost
        }
    }

    /// The nodes outside the ring that a name stands for: one node, all living ones of a host, or those of several such names.
    func joiningNodes(_ name: String, virtualNodes: UInt16) throws(RingRefusal) -> [RingMember] {
        let waiting = members.filter {
            $0.identity.role == .node && $0.state == .alive && ring.member($0.identity.id) == nil
        }.map(\.identity)
        return try each(in: name) { name throws(RingRefusal) in
            guard let nodes = NodeName.nodes(onHost: name, among: waiting, name: \.name) else {
                return [try joining(name, virtualNodes: virtualNodes)]
            }
            return nodes.map { Self.member($0, virtualNodes: virtualNodes) }
        }
    }

    /// Returns the nodes of all names between commas, each once. A known name that has a comma itself is no list.
    private func each(in list: String, _ nodes: (String) throws(RingRefusal) -> [RingMember]) throws(RingRefusal)
        -> [RingMember]
    {
        let known = ring.members.map(\.name) + members.map(\.identity.name)
        let names = list.split(separator: ",").map(String.init)
        guard names.count > 1, !known.contains(where: { NodeName($0).matches(list) || NodeName($0).host == list })
        else {
            return try nodes(list)
        }
        var found: [RingMember] = []
        for name in names { found += try nodes(name).filter { !found.contains($0) } }
        return found
    }

    /// The member of the ring that is to go.
    func leaving(_ name: String) throws(RingRefusal) -> RingMember {
        let found = ringMembers.filter { $0.isCalled(name) }
        guard let first = found.first else {
            let names = ring.members.map(\.name).joined(separator: ", ")
            throw RingRefusal(.ringRefused, "the ring has no member '\(name)', only \(names)")
        }
        guard found.count == 1 else {
            let ids = found.map { "\($0.id) (\(state(of: $0.id)))" }.joined(separator: ", ")
            throw RingRefusal(
                .ringRefused, "\(found.count) members of the ring are called '\(name)': give the id, \(ids)")
        }
        return first
    }

    /// The node outside the ring that is to take keys.
    func joining(_ name: String, virtualNodes: UInt16) throws(RingRefusal) -> RingMember {
        let found = members.filter { member in
            let identity = member.identity
            return identity.role == .node
                && (NodeName(identity.name).matches(name) || identity.address == name
                    || identity.id.description == name)
        }
        let outside = found.filter { ring.member($0.identity.id) == nil }
        guard !found.isEmpty else {
            throw RingRefusal(
                .ringRefused,
                "no node '\(name)' is in the cluster: start it with this cluster's name, secret and a seed first")
        }
        guard let first = outside.first else {
            throw RingRefusal(
                .ringRefused,
                "'\(name)' is a member of the ring already, and no other node of this name, id or address is in the cluster"
            )
        }
        guard let node = outside.first(where: { $0.state == .alive })?.identity else {
            throw RingRefusal(.ringRefused, "'\(name)' is \(first.state): only a living node can take keys")
        }
        return Self.member(node, virtualNodes: virtualNodes)
    }

    private static func member(_ node: PeerIdentity, virtualNodes: UInt16) -> RingMember {
        RingMember(id: node.id, name: node.name, address: node.address, zone: node.zone, virtualNodes: virtualNodes)
    }

    /// What the operator of a node that is not in the ring should do.
    static func advice(to node: PeerIdentity, outside ring: Ring) -> String {
        guard let previous = ring.members.first(where: { $0.name == node.name }) else {
            return "add it with 'stormo ring add \(node.name)'"
        }
        return
            "the ring still has the previous \(node.name) (\(previous.id)): replace it with 'stormo ring replace \(node.name) \(node.name)'"
    }

    private func identity(of node: NodeID) -> PeerIdentity? { members.first { $0.identity.id == node }?.identity }

    private func state(of node: NodeID) -> String {
        members.first { $0.identity.id == node }.map { "\($0.state)" } ?? "unknown"
    }
}

// Outside of the generic type: the optimizer of Swift 6.3.1 crashes on typed errors that depend on its parameter.
/// Why the ring is not changed.
struct RingRefusal: Error {
    let code: ErrorCode
    let detail: String

    init(_ code: ErrorCode, _ detail: String) {
        self.code = code
        self.detail = detail
    }
}
