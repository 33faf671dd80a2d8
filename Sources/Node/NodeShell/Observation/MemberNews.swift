import Membership
import NodeCore
import Wire
import WireTransport

/// What the log says of members that come and go: each outage when it happens. One that comes and goes without end, as on a host that
/// is overloaded, is mentioned now and then only; where that has led to is always said in the end.
struct MemberNews {
    /// A line of the log.
    typealias Line = (level: NoteLevel, text: String)

    /// Outages of a member in a row that are said, and the time in ms after which there is one more. That it is back is always
    /// said then.
    private static let outages = (capacity: 6.0, intervalMs: 600_000.0)

    /// A member that answers again within this time was only slow, which is no news.
    private static let suspicionMs: UInt64 = 1_500

    private var allowances: [NodeID: TokenBucket] = [:]
    /// What was said last of each member.
    private var said: [NodeID: MemberState] = [:]
    /// Members of which something has to be said, as they are now, and since when.
    private var waiting: [NodeID: (member: MembershipMember, sinceMs: UInt64)] = [:]

    /// Takes in a member whose state has changed, and gives the line that says so.
    mutating func change(_ member: MembershipMember, nowMs: UInt64) -> Line? {
        waiting[member.identity.id] = (member, nowMs)
        return line(member.identity.id, nowMs)
    }

    /// The next line whose time has come.
    mutating func next(nowMs: UInt64) -> Line? {
        for node in waiting.keys.sorted() { if let line = line(node, nowMs) { return line } }
        return nil
    }

    /// Nothing more is to be said of a member.
    mutating func forget(_ node: NodeID) {
        said[node] = nil
        waiting[node] = nil
        allowances[node] = nil
    }

    private mutating func line(_ node: NodeID, _ nowMs: UInt64) -> Line? {
        guard let (member, sinceMs) = waiting[node] else { return nil }
        guard said[node] != member.state else {
            waiting[node] = nil
            return nil
        }
        guard member.state != .suspect || nowMs >= sinceMs + Self.suspicionMs else { return nil }
        guard member.state == .alive || said[node] == .suspect || takeAllowance(node, Int64(clamping: nowMs)) else {
            return nil
        }
        said[node] = member.state
        waiting[node] = nil
        var line = Self.line(member)
        let lateSeconds = (nowMs - sinceMs) / 1_000
        if lateSeconds > 2 { line.text += ", since \(lateSeconds) s" }
        return line
    }

    /// Whether one more outage of a member may be said.
    private mutating func takeAllowance(_ node: NodeID, _ nowMs: Int64) -> Bool {
        let (capacity, intervalMs) = Self.outages
        let full = TokenBucket(perSecond: 1_000 / intervalMs, capacity: capacity, nowMs: nowMs)
        return allowances[node, default: full].take(nowMs: nowMs) == nil
    }

    private static func line(_ member: MembershipMember) -> Line {
        let name = member.identity.name
        return switch member.state {
        case .alive where member.flaps > 0:
            (.info, "\(name) at \(member.identity.address) is alive again; times it was away: \(member.flaps)")
        case .alive: (.info, "\(name) at \(member.identity.address) is alive")
        case .suspect: (.info, "\(name) does not answer")
        case .dead: (.warning, "\(name) is dead")
        case .left: (.info, "\(name) has left")
        }
    }
}
