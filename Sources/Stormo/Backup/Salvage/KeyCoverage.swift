import Settings
import Wire

/// Says for which keys the surviving replicas are enough to hold every acknowledged write.
struct KeyCoverage {
    /// The newest ring that a survivor knew.
    let ring: Ring
    /// The survivors that knew this ring and had lost no data.
    let nodes: Set<NodeID>

    /// The fewest replicas among which every write quorum has a member.
    private var needed: Int { ring.replicas - ring.quorum + 1 }

    private func survivors(among replicas: [NodeID]) -> Int { replicas.count(where: nodes.contains) }

    /// Whether the newest surviving copy of a key is at least its last write that a quorum acknowledged.
    func isComplete(_ key: Key) -> Bool { survivors(among: ring.replicas(of: key.token)) >= needed }

    /// Whether a key is a leftover on nodes that no longer own it, while a surviving owner does not have it.
    ///
    /// An owner copies every key of a range before it takes the range over. Such a key was therefore deleted afterwards, and its
    /// tombstone was collected.
    func isLeftover(_ key: Key, heldBy holders: [NodeID]) -> Bool {
        let replicas = ring.replicas(of: key.token)
        let owners = replicas + (ring.nextReplicas(of: key.token) ?? [])
        return survivors(among: replicas) > 0 && !holders.contains(where: owners.contains)
    }

    var warnings: [String] {
        var (lost, stale) = (0.0, 0.0)
        for segment in ring.segments {
            let count = survivors(among: segment.replicas)
            if count == 0 { lost += segment.range.share } else if count < needed { stale += segment.range.share }
        }
        let kinds = "all keys, users, topic settings and group positions"
        var warnings: [String] = []
        if lost > 0 {
            warnings.append("\(Self.percent(lost)) of \(kinds) have no intact replica here and may be missing")
        }
        if stale > 0 {
            warnings.append(
                "\(Self.percent(stale)) of \(kinds) have fewer than \(needed) of their \(ring.replicas) replicas here: "
                    + "writes and deletions that only the other replicas stored are missing")
        }
        return warnings
    }

    /// Never rounds to 0, because a few keys are still a loss.
    private static func percent(_ share: Double) -> String { "\(Text.fixed(max(share * 100, 0.1), digits: 1)) %" }
}
