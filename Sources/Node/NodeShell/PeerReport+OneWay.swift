import Membership
import Wire
import WireTransport

extension PeerReport.Peer {
    /// A node that hears no member pulls from one at least every second, so three seconds allow for two delayed messages.
    private static let speakingMsMax: UInt64 = 3_000

    /// Returns this finding with a `OneWayFailure` if the member is dead only because it cannot be dialled.
    ///
    /// A killed node has closed its connections, and a node without power has sent nothing since it was declared dead.
    /// - Parameter hasDialledIn: whether a connection that the member has opened to this node is still open.
    func markingOneWay(_ member: MembershipMember?, hasDialledIn: Bool, nowMs: UInt64) -> PeerReport.Peer {
        // Without a clock, no message has come, and the silence counts from when the member became known.
        guard let member, let reason = failure, member.state == .dead, hasDialledIn, clockMs != nil,
            silentMs <= Self.speakingMsMax, member.sinceMs + silentMs < nowMs
        else { return self }
        return PeerReport.Peer(
            node: node, failure: OneWayFailure.text(reason: reason), silentMs: silentMs, clockMs: clockMs)
    }
}
