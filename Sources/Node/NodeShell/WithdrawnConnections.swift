import Wire
import WireTransport

/// Ends the connections whose certificate was revoked, or whose secret is no longer accepted.
///
/// A client that is rightly connected has new credentials by then. It is asked to leave, as in a shutdown, so its requests in flight
/// are answered. The nodes take turns, so it always has another one to ask.
struct WithdrawnConnections {
    private static let reviewMs: UInt64 = 250
    /// The time between two nodes' turns, and the number of turns.
    private static let turn = (ms: UInt64(500), count: UInt64(3))
    /// How long a client may take to leave.
    private static let graceMs: UInt64 = 1_000

    private var nextReviewMs: UInt64 = 0
    private var leaving: [ObjectIdentifier: (turnMs: UInt64, isAsked: Bool)] = [:]

    /// Whether it is time for ``review(_:by:in:as:nowMs:)``.
    func isDue(nowMs: UInt64) -> Bool { nowMs >= nextReviewMs }

    /// Asks clients to leave, and returns the connections to close now.
    mutating func review(
        _ connections: [Connection], by credentials: Credentials, in ring: Ring?, as own: NodeID, nowMs: UInt64
    ) -> [(connection: Connection, reason: String)] {
        nextReviewMs = nowMs + Self.reviewMs
        let secrets = credentials.current.secrets
        let earlier = exchange(&leaving, with: [:])
        return connections.compactMap { connection in
            let reason: String
            if let certificate = connection.certificate, credentials.isRevoked(certificate) {
                reason = "its \(certificate) was revoked"
            } else if let secret = connection.provedSecret, !secrets.contains(secret),
                ring?.member(connection.peer.id) == nil
            {
                // The members' links stay: closing them all would cost the quorum.
                reason = "its cluster secret is no longer accepted"
            } else {
                return nil
            }
            guard connection.purpose == .client else { return (connection, reason) }
            let rank = UInt64(ring?.members.count { $0.id < own } ?? 0)
            var state = earlier[ObjectIdentifier(connection)] ?? (nowMs + rank % Self.turn.count * Self.turn.ms, false)
            if !state.isAsked, nowMs >= state.turnMs {
                let notice = ErrorMessage(code: .draining, detail: "connect again: \(reason)")
                connection.send(.error(notice), requestID: .oneWay, answer: false)
                connection.flush()
                state = (nowMs, true)
            }
            leaving[ObjectIdentifier(connection)] = state
            return state.isAsked && nowMs >= state.turnMs + Self.graceMs ? (connection, reason) : nil
        }
    }
}
