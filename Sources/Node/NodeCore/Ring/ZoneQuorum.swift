import Wire

/// Decides whether some members of a layout include a majority of every replica set. Where no two replicas of a key share a
/// zone, whole zones may be missing, and so may the hosts in them; elsewhere only single members may.
struct ZoneQuorum {
    /// The bits of the members that count together. No replica set has two members in one of these.
    private let groups: [UInt64]
    /// How many groups must be complete.
    private let needed: Int

    /// Whether a group has several members. If not, counting members gives the same result.
    var hasGroups: Bool { groups.contains { $0.nonzeroBitCount > 1 } }

    /// `nodes` includes the layout's members, and its order numbers the bits.
    init(_ layout: RingLayout, nodes: [NodeID]) {
        var zones: [(name: String, bits: UInt64)] = []
        var singles: [UInt64] = []
        for member in layout.members {
            guard let place = nodes.firstIndex(of: member.id) else { continue }
            let bit: UInt64 = 1 << UInt64(place)
            singles.append(bit)
            if let index = zones.firstIndex(where: { $0.name == member.zone }) {
                zones[index].bits |= bit
            } else {
                zones.append((member.zone, bit))
            }
        }
        groups = zones.count >= layout.replicas || Mutation.scanSkipsSharedZone.isOn ? zones.map(\.bits) : singles
        needed = groups.count - (layout.replicas - layout.quorum)
    }

    func isMet(by bits: UInt64) -> Bool { groups.count { bits & $0 == $0 } >= needed }
}
