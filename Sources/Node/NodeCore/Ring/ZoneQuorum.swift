import Wire

/// Decides whether some members of a layout include a majority of every replica set. A set has a member of each zone before it has a
/// second one of any, which bounds how many of its members can be among the missing ones.
struct ZoneQuorum {
    /// The bits of each zone's members. The parts of a split zone count as zones.
    private let zones: [UInt64]
    /// The replicas of a key beyond one in each zone.
    private let further: Int
    private let losable: Int

    /// Whether some of several zones has several members. If not, counting members gives the same result.
    var hasGroups: Bool { zones.count > 1 && zones.contains { $0.nonzeroBitCount > 1 } }

    /// `nodes` includes the layout's members, and its order numbers the bits.
    init(_ layout: RingLayout, nodes: [NodeID]) {
        var zones: [(name: String, bits: UInt64)] = []
        for member in layout.members {
            guard let place = nodes.firstIndex(of: member.id) else { continue }
            let bit: UInt64 = 1 << UInt64(place)
            if let index = zones.firstIndex(where: { $0.name == member.zone }) {
                zones[index].bits |= bit
            } else {
                zones.append((member.zone, bit))
            }
        }
        self.zones = zones.map(\.bits)
        let further = Mutation.scanSkipsSharedZone.isOn ? 0 : max(0, layout.replicas - zones.count)
        self.further = further > 0 && SiteMutation.scanCountsSingleMembers.isOn ? layout.replicas : further
        losable = layout.replicas - layout.quorum
    }

    func isMet(by bits: UInt64) -> Bool {
        let missing = zones.reduce(0) { $0 + ($1 & ~bits).nonzeroBitCount }
        return min(missing, zones.count { $0 & ~bits != 0 } + further) <= losable
    }
}
