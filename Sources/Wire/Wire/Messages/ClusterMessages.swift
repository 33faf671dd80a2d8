/// What the membership says of a member.
public enum MemberState: UInt8, Sendable, Hashable, CaseIterable {
    /// It answers.
    case alive = 1
    /// It has not answered for a while; it may refute.
    case suspect = 2
    /// It did not refute.
    case dead = 3
    /// It said that it was going.
    case left = 4
}

extension ClusterState {
    /// By name, ring epoch and members; the ring's tables follow from these.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(name)
        hasher.combine(ring?.epoch)
        hasher.combine(members)
    }
}

extension NodeStatistics {
    /// The statistic of a name; nil when there is none.
    public subscript(name: String) -> UInt64? { items.first { $0.name == name }?.value }
}
