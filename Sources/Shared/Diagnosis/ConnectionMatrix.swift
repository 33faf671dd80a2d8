import Settings
import StormoClient
import Wire

/// Finds nodes that live and that others do not reach, in one direction or both.
struct ConnectionMatrix {
    /// A node hears of every other one at least this often, in milliseconds, and as much more for each member: members are
    /// probed one after the other.
    private static let silenceMs: (least: UInt64, perMember: UInt64) = (5_000, 1_000)

    private let answers: ClusterAnswers
    private let labels: NodeLabels
    private let alive: [RingMember]

    /// Looks at the members of the ring that live.
    init(_ answers: ClusterAnswers, _ labels: NodeLabels) {
        self.answers = answers
        self.labels = labels
        alive = answers.cluster.ringMembers.filter { answers.cluster.state(of: $0.id) == .alive }
    }

    /// One line for each node that others do not reach.
    var problems: [Problem] {
        alive.compactMap { target in
            let failing = alive.compactMap { from in reason(from.id, to: target.id).map { (from: from.id, reason: $0) }
            }
            guard let first = failing.first else { return nil }
            let names = failing.map { labels[$0.from] }.sorted()
            let verb = names.count == 1 ? "does" : "do"
            let isIsolated = failing.count > 1 && 2 * failing.count >= alive.count
            let remedy = isIsolated ? "; until then, stopping \(labels[target.id]) spares requests the detours" : ""
            return Problem(
                .notConnected,
                "\(names.joined(separator: ", ")) \(verb) not reach \(labels[target.id]) at \(target.address) (\(first.reason))",
                fix: "check its --advertise address and firewalls: stormo wire ping --all" + remedy
            )
        }
    }

    /// Whether a node reaches another, as far as is known.
    func reaches(_ from: NodeID, _ target: NodeID) -> Bool { reason(from, to: target) == nil }

    /// Why a node does not reach another; nil when it does, or does not report.
    private func reason(_ from: NodeID, to target: NodeID) -> String? {
        if let failure = peer(target, of: from)?.failure { return failure }
        // Who is not heard of does not get through, whatever its own connection looks like from its side.
        let limit = Self.silenceMs.least + Self.silenceMs.perMember * UInt64(answers.cluster.members.count)
        guard let heard = peer(from, of: target), heard.silentMs > limit else { return nil }
        return "silent for \(Text.duration(ms: heard.silentMs))"
    }

    private func peer(_ node: NodeID, of observer: NodeID) -> PeerReport.Peer? {
        answers.peers[observer]?.peers.first { $0.node == node }
    }
}
