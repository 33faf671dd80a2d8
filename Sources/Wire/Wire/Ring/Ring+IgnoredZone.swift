extension Ring {
    /// Describes a member that runs with another zone than the one with which it joined; nil if the zones agree.
    package func ignoredZone(of node: PeerIdentity) -> String? {
        guard let member = layout.configuredMembers.first(where: { $0.id == node.id }), member.zone != node.zone
        else { return nil }
        func text(_ zone: String) -> String { zone.isEmpty ? "no zone" : "the zone '\(zone)'" }
        return
            "\(node.name) was started with \(text(node.zone)), but joined the ring with \(text(member.zone)), which still places its replicas"
    }
}
