import Membership
import Wire

/// Two processes must not claim the id or the name of one node.
enum DuplicateNode {
    /// Returns the refusal for a node whose id or name a present member has already.
    static func refusal(of peer: PeerIdentity, among members: [MembershipMember]) -> ErrorMessage? {
        let present = members.filter { $0.identity.role == .node && $0.isPresent }
        let twin = present.first { member in
            let known = member.identity
            return known.id == peer.id ? known.address != peer.address : known.name == peer.name
        }
        guard let twin else { return nil }
        let detail =
            twin.identity.id == peer.id
            ? "a node of this id (\(peer.id)) runs already, at \(twin.identity.address): the data directory was copied or is used twice; stop one of the two, or start this one with another --name and --data"
            : "a node named '\(peer.name)' runs already, at \(twin.identity.address); stop it, or start this one with another --name and --data"
        return ErrorMessage(code: .duplicateNode, detail: detail)
    }
}
