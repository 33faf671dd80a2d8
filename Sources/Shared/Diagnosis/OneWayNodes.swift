import StormoClient
import Wire
import WireTransport

/// Finds the dead members that still connect to other nodes. Restarting or replacing them would not help.
struct OneWayNodes {
    /// Why each of them cannot be dialled, according to the first node that reports it.
    private var reasons: [NodeID: String] = [:]

    init(_ answers: ClusterAnswers) {
        for (_, report) in answers.peers.sorted(by: { $0.key < $1.key }) {
            for peer in report.peers where reasons[peer.node] == nil {
                guard let failure = peer.failure, answers.cluster.state(of: peer.node) == .dead else { continue }
                reasons[peer.node] = OneWayFailure.reason(in: failure)
            }
        }
    }

    var nodes: Set<NodeID> { Set(reasons.keys) }

    /// Returns nil for any other node.
    func problem(of node: NodeID, label: String, address: String) -> Problem? {
        guard let reason = reasons[node] else { return nil }
        return Problem(
            .nodeDown, "\(label) runs, but the other nodes cannot connect to it at \(address) (\(reason))",
            fix: "open that port in the firewalls, or correct its --advertise address")
    }
}
