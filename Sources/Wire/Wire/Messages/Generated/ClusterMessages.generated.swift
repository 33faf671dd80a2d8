// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// The cluster as the answering node sees it.
public struct ClusterState: Hashable, Sendable {
    /// The cluster's name.
    public var name: String
    /// The answering node.
    public var answeredBy: NodeID
    /// The ring, encoded; none before the cluster is bootstrapped.
    public var ring: Ring?
    /// All members, in the order of their ids.
    public var members: [MemberInfo]

    public init(name: String, answeredBy: NodeID, ring: Ring?, members: [MemberInfo]) {
        self.name = name
        self.answeredBy = answeredBy
        self.ring = ring
        self.members = members
    }

    func encode(into writer: inout ByteWriter) {
        writer.text(name)
        writer.integer(answeredBy.rawValue)
        writer.optional(ring) { $1.encode(into: &$0) }
        writer.list(members) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        name = try reader.text("name", max: 255)
        answeredBy = NodeID(try reader.integer("answered by"))
        ring = try reader.optional("ring") { reader throws(WireError) in
            try Ring(from: &reader)
        }
        members = try reader.list("members", max: 65_536, minBytes: 24) { reader throws(WireError) in
            try MemberInfo(from: &reader)
        }
    }
}

/// A member of the cluster as a client sees it.
public struct MemberInfo: Hashable, Sendable {
    public var identity: PeerIdentity
    public var state: MemberState

    public init(identity: PeerIdentity, state: MemberState) {
        self.identity = identity
        self.state = state
    }

    func encode(into writer: inout ByteWriter) {
        identity.encode(into: &writer)
        writer.integer(state.rawValue)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        identity = try PeerIdentity(from: &reader)
        state = try reader.raw("state", MemberState.self)
    }
}

/// Counters and gauges of a node, by name, in a fixed order.
public struct NodeStatistics: Hashable, Sendable {
    public var items: [Item]

    public init(items: [Item]) {
        self.items = items
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(items) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        items = try reader.list("items", max: 65_536, minBytes: 10) { reader throws(WireError) in
            try NodeStatistics.Item(from: &reader)
        }
    }
}

extension NodeStatistics {
    /// One statistic.
    public struct Item: Hashable, Sendable {
        /// Its name in the style of Prometheus, without prefix.
        public var name: String
        public var value: UInt64

        public init(name: String, value: UInt64) {
            self.name = name
            self.value = value
        }

        func encode(into writer: inout ByteWriter) {
            writer.text(name)
            writer.integer(value)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            name = try reader.text("name", max: 255)
            value = try reader.integer("value")
        }
    }
}

/// The other nodes as a node finds them: whether its requests reach them, and what time it is there.
public struct PeerReport: Hashable, Sendable {
    /// The answering node's own clock, in milliseconds since 1970.
    public var clockMs: UInt64
    /// How far another clock may be ahead before the node refuses what comes from there, in milliseconds.
    public var clockDriftMaxMs: UInt64
    /// In the order of their ids.
    public var peers: [Peer]

    public init(clockMs: UInt64, clockDriftMaxMs: UInt64, peers: [Peer]) {
        self.clockMs = clockMs
        self.clockDriftMaxMs = clockDriftMaxMs
        self.peers = peers
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(clockMs)
        writer.integer(clockDriftMaxMs)
        writer.list(peers) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        clockMs = try reader.integer("clock ms")
        clockDriftMaxMs = try reader.integer("clock drift max ms")
        peers = try reader.list("peers", max: 65_536, minBytes: 18) { reader throws(WireError) in
            try PeerReport.Peer(from: &reader)
        }
    }
}

extension PeerReport {
    /// Another node, as the answering node finds it.
    public struct Peer: Hashable, Sendable {
        public var node: NodeID
        /// Why requests from here do not reach it; none: they do.
        public var failure: String?
        /// How long ago the last membership message came from it, or it became known, in milliseconds.
        public var silentMs: UInt64
        /// Its clock at the moment of the answer, in milliseconds since 1970; none before its first message.
        public var clockMs: UInt64?

        /// Cuts texts to the length that a peer accepts.
        public init(node: NodeID, failure: String?, silentMs: UInt64, clockMs: UInt64?) {
            self.node = node
            self.failure = failure.map { String($0.cut(toBytes: 1_024)) }
            self.silentMs = silentMs
            self.clockMs = clockMs
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(node.rawValue)
            writer.optional(failure) { $0.text($1) }
            writer.integer(silentMs)
            writer.optional(clockMs) { $0.integer($1) }
        }

        init(from reader: inout ByteReader) throws(WireError) {
            node = NodeID(try reader.integer("node"))
            failure = try reader.optional("failure") { reader throws(WireError) in
                try reader.text("failure", max: 1_024)
            }
            silentMs = try reader.integer("silent ms")
            clockMs = try reader.optional("clock ms") { reader throws(WireError) in
                try reader.integer("clock ms")
            }
        }
    }
}

/// Every member of the ring, with all bits that a node confirms.
package struct FeatureReport: Hashable, Sendable {
    /// Each once.
    package var processes: [Process]

    package init(processes: [Process]) {
        self.processes = processes
    }

    func encode(into writer: inout ByteWriter) {
        writer.list(processes) { $1.encode(into: &$0) }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        processes = try reader.list("processes", max: 65_536, minBytes: 21) { reader throws(WireError) in
            try FeatureReport.Process(from: &reader)
        }
    }
}

extension FeatureReport {
    /// A member of the ring.
    package struct Process: Hashable, Sendable {
        package var role: Role
        /// Its id; 0 for a process that holds no data.
        package var id: NodeID
        package var name: String
        /// The address that it connects from, without the port; empty for a node.
        package var host: String
        /// The bits of the handshake.
        package var features: UInt64

        package init(role: Role, id: NodeID, name: String, host: String, features: UInt64) {
            self.role = role
            self.id = id
            self.name = name
            self.host = host
            self.features = features
        }

        func encode(into writer: inout ByteWriter) {
            writer.integer(role.rawValue)
            writer.integer(id.rawValue)
            writer.text(name)
            writer.text(host)
            writer.integer(features)
        }

        init(from reader: inout ByteReader) throws(WireError) {
            role = try reader.raw("role", Role.self)
            id = NodeID(try reader.integer("id"))
            name = try reader.text("name", max: 255)
            host = try reader.text("host", max: 255)
            features = try reader.integer("features")
        }
    }
}
