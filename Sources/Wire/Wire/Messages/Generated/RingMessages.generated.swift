// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Proposes the first ring, if the sender has the lowest id among its members. Any other node without a ring
/// sends one of itself alone, to ask for the ring in force.
package struct BootstrapRequest: Hashable, Sendable {
    package var ring: Ring

    package init(ring: Ring) {
        self.ring = ring
    }

    func encode(into writer: inout ByteWriter) {
        ring.encode(into: &writer)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        ring = try Ring(from: &reader)
    }
}

/// An initial member's durable vote. One-way, like `bootstrapRequest`.
package struct BootstrapVote: Hashable, Sendable {
    /// Whether it voted for the proposed ring; false when it has voted for another or has a ring already.
    package var agreed: Bool
    /// The ring it has in force, when there is one.
    package var ring: Ring?

    package init(agreed: Bool, ring: Ring?) {
        self.agreed = agreed
        self.ring = ring
    }

    func encode(into writer: inout ByteWriter) {
        writer.bool(agreed)
        writer.optional(ring) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        agreed = try reader.bool("agreed")
        ring = try reader.optional("ring") { reader throws(WireError) in
            try Ring(from: &reader)
        }
    }
}

/// The ring in force. This and `ringRequest` are sent one-way too: a node that sees a lower epoch in a frame
/// reports its ring, one that sees a higher epoch asks for it.
package struct RingState: Hashable, Sendable {
    /// The ring in force; none before the bootstrap.
    package var ring: Ring?

    package init(ring: Ring?) {
        self.ring = ring
    }

    func encode(into writer: inout ByteWriter) {
        writer.optional(ring) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        ring = try reader.optional("ring") { reader throws(WireError) in
            try Ring(from: &reader)
        }
    }
}

/// The sender holds everything that the next layout gives it. One-way.
package struct RangesTransferred: Hashable, Sendable {
    /// The joint epoch.
    package var epoch: Epoch

    package init(epoch: Epoch) {
        self.epoch = epoch
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(epoch.rawValue)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        epoch = Epoch(try reader.integer("epoch"))
    }
}

/// Changes the ring. Refused with `ringBusy` while another change is under way, and with `ringRefused` when it
/// cannot be done safely or makes no sense.
package struct ChangeRing: Hashable, Sendable {
    package var change: RingChange
    /// Only report what it would do.
    package var dryRun: Bool

    package init(change: RingChange, dryRun: Bool) {
        self.change = change
        self.dryRun = dryRun
    }

    func encode(into writer: inout ByteWriter) {
        change.encode(into: &writer)
        writer.bool(dryRun)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        change = try RingChange(from: &reader)
        dryRun = try reader.bool("dry run")
    }
}

/// What a change of the ring does. Unless it was a dry run, the change has begun.
public struct RingPlan: Hashable, Sendable {
    /// The epoch in force; when the change has begun, the joint one.
    public var epoch: Epoch
    /// Copies in force afterwards.
    public var replicas: UInt16
    /// Every member, before or after.
    public var shares: [Share]
    /// Ranges without enough living replicas, at most 65,536; a change with any is refused.
    public var dangers: [Danger]

    public init(epoch: Epoch, replicas: UInt16, shares: [Share], dangers: [Danger]) {
        self.epoch = epoch
        self.replicas = replicas
        self.shares = shares
        self.dangers = dangers
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(epoch.rawValue)
        writer.integer(replicas)
        writer.list(shares) { $1.encode(into: &$0) }
        writer.list(dangers) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        epoch = Epoch(try reader.integer("epoch"))
        replicas = try reader.integer("replicas")
        shares = try reader.list("shares", max: 128, minBytes: 22) { reader throws(WireError) in
            try RingPlan.Share(from: &reader)
        }
        dangers = try reader.list("dangers", max: 65_536, minBytes: 22) { reader throws(WireError) in
            try RingPlan.Danger(from: &reader)
        }
    }
}

extension RingPlan {
    /// What a node gains and loses in a change of the ring.
    public struct Share: Hashable, Sendable {
        public var node: NodeID
        public var name: String
        /// The part of all keys that it holds a copy of before the change, in millionths.
        public var before: UInt32
        /// The same after the change.
        public var after: UInt32
        /// The part of all keys that it has to copy, in millionths.
        public var copies: UInt32

        public init(node: NodeID, name: String, before: UInt32, after: UInt32, copies: UInt32) {
            self.node = node
            self.name = name
            self.before = before
            self.after = after
            self.copies = copies
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(node.rawValue)
            writer.text(name)
            writer.integer(before)
            writer.integer(after)
            writer.integer(copies)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            node = NodeID(try reader.integer("node"))
            name = try reader.text("name", max: 255)
            before = try reader.integer("before")
            after = try reader.integer("after")
            copies = try reader.integer("copies")
        }
    }
}

extension RingPlan {
    /// A range of the ring that could not keep a quorum while the ring changes.
    public struct Danger: Hashable, Sendable {
        public var range: TokenRange
        /// Its replicas that are alive.
        public var alive: [NodeID]
        public var needed: UInt16

        public init(range: TokenRange, alive: [NodeID], needed: UInt16) {
            self.range = range
            self.alive = alive
            self.needed = needed
        }

        func encode(into writer: inout ByteWriter) {
            range.encode(into: &writer)
            writer.list(alive) { $0.integer($1.rawValue) }
            writer.integer(needed)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            range = try TokenRange(from: &reader)
            alive = try reader.list("alive", max: 64, minBytes: 8) { reader throws(WireError) in
                NodeID(try reader.integer("alive"))
            }
            needed = try reader.integer("needed")
        }
    }
}

extension TokenRange {
    func encode(into writer: inout ByteWriter) {
        writer.integer(after)
        writer.integer(through)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        after = try reader.integer("after")
        through = try reader.integer("through")
    }
}

/// Forgets a member that is dead or has left and is not in the ring; `invalid` when nobody is called so,
/// `ringRefused` when it lives or is in the ring.
package struct ForgetMember: Hashable, Sendable {
    package var node: String

    package init(node: String) {
        self.node = node
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(node)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        node = try reader.text("node", max: 255)
    }
}

/// One-way, from a node whose disk is slow: asks a peer to sync its journal and then send `diskProbed`.
package struct DiskProbe: Hashable, Sendable {
    /// The sender's number for this probe; 0 asks for no sync.
    package var round: UInt64
    /// Whether the sender has withdrawn: its peers then lead its partitions and form quorums without it, for as
    /// long as it repeats this.
    package var isWithdrawn: Bool

    package init(round: UInt64, isWithdrawn: Bool) {
        self.round = round
        self.isWithdrawn = isWithdrawn
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(round)
        writer.bool(isWithdrawn)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        round = try reader.integer("round")
        isWithdrawn = try reader.bool("withdrawn")
    }
}

/// One-way: answers a `diskProbe` once the sender's journal is synced.
package struct DiskProbed: Hashable, Sendable {
    /// That of the probe.
    package var round: UInt64
    /// How long the sender's last or current sync had taken when the probe arrived, in milliseconds.
    package var syncMs: UInt32

    package init(round: UInt64, syncMs: UInt32) {
        self.round = round
        self.syncMs = syncMs
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(round)
        writer.integer(syncMs)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        round = try reader.integer("round")
        syncMs = try reader.integer("sync ms")
    }
}

/// One-way, after each measured round trip to a far peer, and to all peers while the sender is distant.
package struct DistanceReport: Hashable, Sendable {
    /// The round trip within which the sender reaches a quorum for every key, in milliseconds; the largest value if
    /// it reaches none.
    package var quorumMs: UInt32
    /// Whether the sender is many times farther from a quorum than its peers: it then trails, and coordinates keys
    /// last.
    package var isDistant: Bool

    package init(quorumMs: UInt32, isDistant: Bool) {
        self.quorumMs = quorumMs
        self.isDistant = isDistant
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(quorumMs)
        writer.bool(isDistant)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        quorumMs = try reader.integer("quorum ms")
        isDistant = try reader.bool("distant")
    }
}

/// The nodes that a client should ask last, so that all clients agree on a key's coordinator.
package struct DistantNodes: Hashable, Sendable {
    package var nodes: [NodeID]

    package init(nodes: [NodeID]) {
        self.nodes = nodes
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(nodes) { $0.integer($1.rawValue) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        nodes = try reader.list("nodes", max: 128, minBytes: 8) { reader throws(WireError) in
            NodeID(try reader.integer("nodes"))
        }
    }
}

/// One-way, once a second while the sender writes or trails: nodes compare their disks by it.
package struct DiskReport: Hashable, Sendable {
    /// The median of the sender's latest syncs, in microseconds.
    package var syncUs: UInt32
    /// Whether the sender trails: primaries then keep it out of the in-sync sets that can spare it, for as long as
    /// it repeats this.
    package var isTrailing: Bool

    package init(syncUs: UInt32, isTrailing: Bool) {
        self.syncUs = syncUs
        self.isTrailing = isTrailing
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(syncUs)
        writer.bool(isTrailing)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        syncUs = try reader.integer("sync us")
        isTrailing = try reader.bool("trailing")
    }
}
