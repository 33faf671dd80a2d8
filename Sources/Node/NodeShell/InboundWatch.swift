import Wire

/// Notices that other nodes accept this node's connections, but that none of them connects to it.
///
/// A node dials back as soon as it has accepted a connection. So the advertised address is wrong, or its port is closed.
struct InboundWatch {
    /// This allows for a slow DNS lookup and a lost attempt to connect, of two seconds each.
    static let patienceMs: UInt64 = 5_000
    static let repeatMs: UInt64 = 60_000
    /// Gossip arrives several times a second.
    private static let silenceMs: UInt64 = 2_000

    private let own: PeerIdentity
    /// Open connections with the nodes of other hosts.
    private var outgoing = 0
    private var incoming = 0
    /// The first response since the last gossip, and whether responses have gone on without gossip. A connection through a port that
    /// has been closed stays open for a minute, and frozen peers send neither.
    private var respondedMs: UInt64?
    private var isSilent = false
    /// When the next warning is due; nil while there is no cause.
    private var dueMs: UInt64?
    /// Holds from the first warning until its cause ends.
    private(set) var isUnreached = false

    init(own: PeerIdentity) { self.own = own }

    /// Counts a connection that has opened or closed. Clients do not count, nor do the nodes of this host, which pass no firewall.
    mutating func count(_ peer: PeerIdentity, isOutgoing: Bool, isOpen: Bool) {
        guard isOfOtherHost(peer) else { return }
        let change = isOpen ? 1 : -1
        if isOutgoing { outgoing += change } else { incoming += change }
        if isOpen && !isOutgoing || outgoing == 0 { (respondedMs, isSilent) = (nil, false) }
        if !hasCause { (dueMs, isUnreached) = (nil, false) }
    }

    /// Gossip arrives over the sender's own connection.
    mutating func recordGossip(from peer: PeerIdentity) {
        guard respondedMs != nil, isOfOtherHost(peer) else { return }
        (respondedMs, isSilent, dueMs, isUnreached) = (nil, false, nil, false)
    }

    /// Records a response to one of this node's regular requests.
    mutating func recordResponse(from peer: PeerIdentity, nowMs: UInt64) {
        guard isOfOtherHost(peer) else { return }
        let firstMs = respondedMs ?? nowMs
        (respondedMs, isSilent) = (firstMs, nowMs >= firstMs + Self.silenceMs)
    }

    private var hasCause: Bool { outgoing > 0 && (incoming == 0 || isSilent) }

    private func isOfOtherHost(_ peer: PeerIdentity) -> Bool {
        peer.role == .node && NodeName(peer.name).host != NodeName(own.name).host
    }

    /// Returns the line for the log when one is due.
    mutating func warning(nowMs: UInt64) -> String? {
        guard hasCause else { return nil }
        let atMs = dueMs ?? nowMs + Self.patienceMs
        guard nowMs >= atMs else {
            dueMs = atMs
            return nil
        }
        (dueMs, isUnreached) = (nowMs + Self.repeatMs, true)
        return
            "\(own.name) connects to other nodes, but none connects to it at \(own.address), so they seem dead to each other: "
            + "open that port in the firewalls, or correct its --advertise address"
    }
}
