package import Wire

/// The features that the other members of the ring had at their last connections. With them, a node that starts while a member is down
/// knows that no upgrade is unfinished. An entry ends when its node leaves the ring.
///
/// Version 1 of the stored form is a sequence of node ids and features, with eight bytes each.
package struct MemberFeatures: Equatable, Sendable {
    package private(set) var features: [NodeID: ProtocolFeatures] = [:]

    /// A fact of an unknown version counts as absent.
    package init(stored bytes: [UInt8]?) {
        let found = try? ByteReader.read(bytes ?? [], version: 1, of: "the features") { reader throws(WireError) in
            var found: [NodeID: ProtocolFeatures] = [:]
            while reader.remaining > 0 {
                let node = NodeID(try reader.integer("node"))
                found[node] = ProtocolFeatures(rawValue: try reader.integer("features"))
            }
            return found
        }
        features = found ?? [:]
    }

    /// Returns the fact's next value, or nil if the stored one stays. Earlier releases refuse a directory with this fact, so the first one
    /// waits until all members are upgraded.
    package static func renewed(_ stored: [UInt8]?, members: [NodeID], features: (NodeID) -> ProtocolFeatures?)
        -> [UInt8]?
    {
        guard stored != nil || members.allSatisfy({ features($0)?.contains(.sixthRelease) == true }) else { return nil }
        var writer = ByteWriter()
        writer.integer(UInt8(1))
        for node in members.sorted() {
            guard let known = features(node), known.contains(.sixthRelease) else { continue }
            writer.integer(node.rawValue)
            writer.integer(known.rawValue)
        }
        return writer.bytes == stored ? nil : writer.bytes
    }
}
