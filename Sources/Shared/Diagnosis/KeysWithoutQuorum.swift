import Settings
import Wire

/// The keys of which too few replicas are among the nodes that count.
struct KeysWithoutQuorum {
    /// Their part of all keys, 0 to 1.
    let share: Double
    /// Who keeps them, and does not count.
    let missing: Set<NodeID>

    /// In a ring of which only `nodes` count, and each of the `sides` by itself.
    init(_ ring: Ring, among nodes: Set<NodeID>, orAmong sides: Set<Set<NodeID>> = []) {
        let groups = sides.union([nodes])
        let segments = ring.segments.filter { segment in
            groups.allSatisfy { segment.replicas.count(where: $0.contains) < ring.quorum }
        }
        share = segments.reduce(0) { $0 + $1.range.share }
        missing = Set(segments.flatMap(\.replicas)).subtracting(nodes)
    }

    /// The share for people, such as `12.5 %`; never 0, since some keys are a problem however few.
    var percent: String { "\(Text.fixed(max(share * 100, 0.1), digits: share >= 1 ? 0 : 1)) %" }
}
