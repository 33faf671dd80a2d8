/// A change of the ring that an operator asks for. Nodes are named by their name, id or address.
public enum RingChange: Hashable, Sendable {
    /// A member of the cluster that holds no data yet takes its share.
    case add(String)
    /// A node hands its share over and leaves the ring; it may be dead.
    case remove(String)
    /// A node of the ring, which may be dead, hands its share to one that holds no data yet.
    case replace(String, with: String)
    /// Copies of every key, at least 1. More than there are nodes are kept in mind until there are as many.
    case replicationFactor(Int)
    /// The change under way goes back to the layout in force.
    case abort

    func encode(into writer: inout ByteWriter) {
        switch self {
        case .add(let node):
            writer.integer(UInt8(1))
            writer.text(node)
        case .remove(let node):
            writer.integer(UInt8(2))
            writer.text(node)
        case .replace(let node, let with):
            writer.integer(UInt8(3))
            writer.text(node)
            writer.text(with)
        case .replicationFactor(let factor):
            writer.integer(UInt8(4))
            writer.integer(UInt16(clamping: factor))
        case .abort: writer.integer(UInt8(5))
        }
    }

    init(from reader: inout ByteReader) throws(WireError) {
        let kind: UInt8 = try reader.integer("ring change")
        switch kind {
        case 1: self = .add(try reader.text("node", max: WireLimits.nodeListBytesMax))
        case 2: self = .remove(try reader.text("node", max: WireLimits.nodeListBytesMax))
        case 3:
            let node = try reader.text("node", max: WireLimits.nodeListBytesMax)
            self = .replace(node, with: try reader.text("replacement", max: WireLimits.nodeListBytesMax))
        case 4: self = .replicationFactor(Int(try reader.integer("replication factor", as: UInt16.self)))
        case 5: self = .abort
        default: throw .invalid(field: "ring change", found: "\(kind)", expected: "1 to 5")
        }
    }
}

extension BootstrapRequest {
    /// By epoch; the whole is compared by `==`.
    package func hash(into hasher: inout Hasher) { hasher.combine(ring.epoch) }
}

extension BootstrapVote {
    /// By vote; the whole is compared by `==`.
    package func hash(into hasher: inout Hasher) { hasher.combine(agreed) }
}

extension RingState {
    /// By epoch; the whole is compared by `==`.
    package func hash(into hasher: inout Hasher) { hasher.combine(ring?.epoch) }
}
