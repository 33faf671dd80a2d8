// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit.

/// Opens a connection.
package struct Hello: Hashable, Sendable {
    /// Lowest protocol version that it speaks.
    package var versionMin: UInt16
    /// Highest protocol version it speaks.
    package var versionMax: UInt16
    /// Optional features that it would use, one bit each.
    package var features: UInt64
    /// What the connection is for.
    package var purpose: ConnectionPurpose
    /// The cluster's name as configured.
    package var clusterName: String
    /// The cluster's id when it has one already.
    package var clusterID: ClusterID
    package var identity: PeerIdentity
    /// Thirty-two fresh random bytes.
    package var nonce: [UInt8]

    package init(
        versionMin: UInt16, versionMax: UInt16, features: UInt64, purpose: ConnectionPurpose, clusterName: String,
        clusterID: ClusterID, identity: PeerIdentity, nonce: [UInt8]
    ) {
        self.versionMin = versionMin
        self.versionMax = versionMax
        self.features = features
        self.purpose = purpose
        self.clusterName = clusterName
        self.clusterID = clusterID
        self.identity = identity
        self.nonce = nonce
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(versionMin)
        writer.integer(versionMax)
        writer.integer(features)
        writer.integer(purpose.rawValue)
        writer.text(clusterName)
        clusterID.encode(into: &writer)
        identity.encode(into: &writer)
        writer.raw(nonce)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        versionMin = try reader.integer("version min")
        versionMax = try reader.integer("version max")
        features = try reader.integer("features")
        purpose = try reader.raw("purpose", ConnectionPurpose.self)
        clusterName = try reader.text("cluster name", max: 255)
        clusterID = try ClusterID(from: &reader)
        identity = try PeerIdentity(from: &reader)
        nonce = try reader.raw("nonce", count: 32)
    }
}

extension ClusterID {
    func encode(into writer: inout ByteWriter) {
        writer.integer(high)
        writer.integer(low)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        high = try reader.integer("high")
        low = try reader.integer("low")
    }
}

/// Who a peer is, as it says in its handshake.
public struct PeerIdentity: Hashable, Sendable {
    public var role: Role
    /// Its id; 0 for peers that hold no data.
    public var id: NodeID
    /// Its name, for people.
    public var name: String
    /// Raised at every start, so that a restarted node is distinguished from its previous run.
    public var incarnation: UInt64
    /// Where it can be reached (`host:port`); empty for peers that do not listen.
    public var address: String
    /// The failure domain it stands in; empty when not said.
    public var zone: String

    public init(role: Role, id: NodeID, name: String, incarnation: UInt64, address: String, zone: String = "") {
        self.role = role
        self.id = id
        self.name = name
        self.incarnation = incarnation
        self.address = address
        self.zone = zone
    }

    /// Appends the fields in the protocol's encoding.
    package func encode(into writer: inout ByteWriter) {
        writer.integer(role.rawValue)
        writer.integer(id.rawValue)
        writer.text(name)
        writer.integer(incarnation)
        writer.text(address)
        writer.text(zone)
    }

    /// Reads the fields, and throws for one that is out of bounds.
    package init(from reader: inout ByteReader) throws(WireError) {
        role = try reader.raw("role", Role.self)
        id = NodeID(try reader.integer("id"))
        name = try reader.text("name", max: 255)
        incarnation = try reader.integer("incarnation")
        address = try reader.text("address", max: 255)
        zone = try reader.text("zone", max: 255)
    }
}

/// Says what was agreed, who listens, and over which nonce the other side must prove itself.
package struct Challenge: Hashable, Sendable {
    package var version: UInt16
    /// In force on this connection.
    package var features: UInt64
    /// The cluster's id, when there is one.
    package var clusterID: ClusterID
    package var identity: PeerIdentity
    /// Thirty-two fresh random bytes.
    package var nonce: [UInt8]

    package init(version: UInt16, features: UInt64, clusterID: ClusterID, identity: PeerIdentity, nonce: [UInt8]) {
        self.version = version
        self.features = features
        self.clusterID = clusterID
        self.identity = identity
        self.nonce = nonce
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(version)
        writer.integer(features)
        clusterID.encode(into: &writer)
        identity.encode(into: &writer)
        writer.raw(nonce)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        version = try reader.integer("version")
        features = try reader.integer("features")
        clusterID = try ClusterID(from: &reader)
        identity = try PeerIdentity(from: &reader)
        nonce = try reader.raw("nonce", count: 32)
    }
}

/// The connecting side proves that it knows the secret (handshake.md).
package struct SecretProof: Hashable, Sendable {
    package var mac: [UInt8]

    package init(mac: [UInt8]) {
        self.mac = mac
    }

    func encode(into writer: inout ByteWriter) {
        writer.raw(mac)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        mac = try reader.raw("mac", count: 32)
    }
}

/// Answers any request that is refused (errors.md). During the handshake it is the last frame of the
/// connection.
package struct ErrorMessage: Hashable, Sendable {
    package var code: ErrorCode
    /// One line for people: what was found, what was expected, what to do.
    package var detail: String

    /// Cuts texts to the length that a peer accepts.
    package init(code: ErrorCode, detail: String) {
        self.code = code
        self.detail = String(detail.cut(toBytes: 1_024))
    }

    func encode(into writer: inout ByteWriter) {
        writer.integer(code.rawValue)
        writer.text(detail)
    }

    init(from reader: inout ByteReader) throws(WireError) {
        code = try reader.raw("code", ErrorCode.self)
        detail = try reader.text("detail", max: 1_024)
    }
}
