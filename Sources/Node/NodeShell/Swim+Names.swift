import Membership
import Wire

extension Swim {
    /// The member with this name, address or id. Of several, one that is gone comes before one that has taken over its name.
    func member(named name: String) -> MembershipMember? {
        let named = members.filter {
            $0.identity.name == name || $0.identity.address == name || $0.identity.id.description == name
        }
        return named.first { !$0.isPresent } ?? named.first
    }
}
