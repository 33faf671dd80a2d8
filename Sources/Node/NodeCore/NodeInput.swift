package import Wire

/// The time as the shell reads it; the core has no clock of its own.
package struct NodeTime: Sendable, Hashable {
    /// Whether the node may act on the time.
    package enum Standing: Sendable {
        case agreed
        /// The time is agreed, but an earlier run of this node has gone beyond it. It can give out no ballot.
        case behindOwnFloor
        /// The node has just started or woken and has only its host's clock, or it has run ahead of most nodes.
        case awaited
        /// The node has found neither a running node nor a majority since then.
        case unavailable

        /// Whether the time is the cluster's. Only a suspension of hosts changes that back.
        package var isKnown: Bool { self == .agreed || self == .behindOwnFloor }
    }

    /// The cluster's time, in milliseconds since 1970.
    package var wallMs: UInt64
    /// Milliseconds by a clock that only goes forward; for deadlines.
    package var monotonicMs: UInt64
    /// How far the cluster's time is ahead of the time of day by which dated timers fire.
    package var settledLeadMs: Int64
    package var standing: Standing

    package init(wallMs: UInt64, monotonicMs: UInt64, settledLeadMs: Int64 = 0, standing: Standing = .agreed) {
        self.wallMs = wallMs
        self.monotonicMs = monotonicMs
        self.settledLeadMs = settledLeadMs
        self.standing = standing
    }
}

/// An incoming connection, as the shell numbers it.
package struct ChannelID: Hashable, Sendable {
    /// Never used twice in one run.
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// Carries a node's requests to itself.
    static var own: ChannelID { ChannelID(.max - 1) }

    /// See `WordHash`.
    package func _rawHashValue(seed: Int) -> Int { WordHash.mix(rawValue, seed: seed) }
}

/// What happens to a node.
package enum NodeInput: Sendable {
    /// A frame that is a request, or one-way, arrived. `peer` is the sender's node id, `none` for clients.
    case request(ChannelID, peer: NodeID, FrameHeader, Message)
    /// A frame that answers a request of this node arrived.
    case answer(from: NodeID, FrameHeader, Message)
    /// Requests that came together, all of types that are `isBatched`.
    case requests(ChannelID, peer: NodeID, [Frame])
    /// The same for answers.
    case answers(from: NodeID, [Frame])
    /// A node can be sent to.
    case peerUp(NodeID)
    /// A node cannot be sent to any more; what was in flight may be lost.
    case peerDown(NodeID)
    /// The membership has declared a node dead whose address refuses connections. The node may run all the same, behind a firewall.
    case peerStopped(NodeID)
    /// The membership changed its mind about a node.
    case member(MemberInfo)
    /// The nodes that answer at the configured seeds: only these found the first ring. Without this input all do.
    case seeds([NodeID])
    /// The membership has dropped a node that was dead or had left.
    case forgotten(NodeID)
    /// An incoming connection is gone; its answers need not be made.
    case channelClosed(ChannelID)
    /// Everything up to an entry of the journal is durable.
    case durable(JournalSequence)
    /// The store serves the reads of a `NodeOutput.load` from memory, for as long as this input is handled.
    case loaded(LoadID)
    /// The node's clock has begun or ceased to doubt a part of the cluster's time.
    case clockHistory(ClockHistory)
    /// A peer has responded to a request for its clocks after so many milliseconds.
    case roundTrip(to: NodeID, ms: UInt64)
    /// No other node can connect to this one although it connects to them, or that has ended.
    case unreached(Bool)
    /// The node is about to stop: it gives its leaderships to others.
    case leaving
    /// Time has passed. Due every 10 ms, from `Node.nextTickMs` on.
    case tick
}

/// What a node does.
package enum NodeOutput: Sendable {
    /// Send a request, or a one-way frame, to another node.
    case send(NodeID, RequestID, Message)
    /// Answer a request on the connection it came from.
    case reply(ChannelID, RequestID, Message)
    /// Tell a client the version that its write is about to be proposed under, before the accepts leave.
    case announce(ChannelID, RequestID, Ballot)
    /// Bring the data of these reads into memory, then hand in `NodeInput.loaded`, even if reading failed.
    case load(LoadID, [StoreRead])
    /// A ring is in force.
    case ring(Ring)
    /// Something an operator should read.
    case note(NoteLevel, String)
}

/// How much an operator should care.
package enum NoteLevel: Sendable, Hashable {
    /// Normal, worth a line.
    case info
    /// Works, but something is wrong.
    case warning
    /// Something does not work.
    case error
}
