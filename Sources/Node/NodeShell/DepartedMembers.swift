import Membership
import Wire

/// Finds the nodes that have stopped and are outside the ring, so that the membership forgets them and dials them no more.
struct DepartedMembers {
    /// How long a node stays listed after its stop, and after the last change of the ring. Until then an operator can name it.
    static let listedMs: UInt64 = 3_600_000
    private static let reviewMs: UInt64 = 1_000

    private var epoch = Epoch.none
    private var epochSinceMs: UInt64 = 0
    private var nextReviewMs: UInt64 = 0

    /// Lists the members at most once in `reviewMs`, and returns no node in between.
    mutating func due(among members: @autoclosure () -> [MembershipMember], ring: Ring?, nowMs: UInt64) -> [NodeID] {
        guard nowMs >= nextReviewMs, let ring, ring.next == nil else { return [] }
        nextReviewMs = nowMs + Self.reviewMs
        if exchange(&epoch, with: ring.epoch) != ring.epoch { epochSinceMs = nowMs }
        return members().filter { member in
            !member.isPresent && nowMs >= max(epochSinceMs, member.sinceMs) + Self.listedMs
                && ring.member(member.identity.id) == nil
        }.map(\.identity.id)
    }
}
