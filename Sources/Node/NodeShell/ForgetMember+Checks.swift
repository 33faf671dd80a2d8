import Membership
import Wire

extension ForgetMember {
    /// Forgets the named member through `forget`, unless it is unknown or in the ring. Returns the response for the operator.
    func carryOut(in swim: Swim, ring: Ring?, forget: (NodeID) -> ForgetRefusal?) -> Message {
        func refused(_ code: ErrorCode, _ detail: String) -> Message {
            .error(ErrorMessage(code: code, detail: detail))
        }
        guard let member = swim.member(named: node) else {
            return refused(.invalid, "no member is called '\(node)': 'stormo member list' shows all of them")
        }
        guard ring?.member(member.identity.id) == nil else {
            return refused(
                .ringRefused,
                "\(member.identity.name) is a node of the ring: remove it from there, or replace it, first")
        }
        if let refusal = forget(member.identity.id) { return refused(.ringRefused, "\(refusal)") }
        return .done
    }
}
