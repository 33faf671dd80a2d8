import Diagnosis
import Wire

/// The cluster's health, as `/health` reports it.
struct ClusterHealth: Sendable, Hashable {
    /// In one word.
    enum Status: String, Sendable {
        /// Every node works.
        case ok
        /// Some do not, and every key can still be read and written.
        case degraded
        /// Some range has no quorum, or this gateway reaches no node.
        case unavailable
    }

    var status = Status.unavailable
    /// Members of the ring that answer; nil when no node is reached that could say so.
    var alive: Int?
    /// Members of the ring; nil while no ring is known.
    var total: Int?
    /// The ring's number; nil while no ring is known.
    var epoch: UInt32?

    init(_ answers: ClusterAnswers?) {
        guard let answers, let ring = answers.cluster.ring, !ring.members.isEmpty else { return }
        (total, epoch) = (ring.members.count, ring.epoch.rawValue)
        guard !answers.isCutOff else { return }
        let model = Availability(answers)
        alive = ring.members.count { answers.cluster.state(of: $0.id) == .alive }
        guard model.servesAllKeys(.write) else { return }
        let isWhole = !model.nodes.hasCuts && !model.faulty.contains { ring.layout.member($0) != nil }
        status = isWhole ? .ok : .degraded
    }
}
