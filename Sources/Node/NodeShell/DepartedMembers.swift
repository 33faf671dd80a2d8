import Membership
import Wire

/// Finds the nodes that have stopped and are outside the ring, so that the membership forgets them and dials them no more.
struct DepartedMembers {
    /// How long a node stays listed after its stop, and after the last change of the ring. Until then an operator can name it.
    static let listedMs: UInt64 = 3_600_000

    private var epoch = Epoch.none
    private var epochSinceMs: UInt64 = 0

    mutating func due(among members: [MembershipMember], ring: Ring?, nowMs: UInt64) -> [NodeID] {
        guard let ring, ring.next == nil else { return [] }
        if exchange(&epoch, with: ring.epoch) != ring.epoch { epochSinceMs = nowMs }
        return members.filter { member in
            !member.isPresent && nowMs >= max(epochSinceMs, member.sinceMs) + Self.listedMs
                && ring.member(member.identity.id) == nil
        }.map(\.identity.id)
    }
}
