import Wire

/// Decides which cluster a client belongs to. Two clusters can share a name and a secret, as when a reinstalled host has
/// bootstrapped a second one; only their ids differ. The decision is made once and never changes.
struct SeedCheck {
    /// What the seeds have shown so far.
    enum Verdict: Equatable {
        /// No seed has answered, or others may still answer.
        case wait
        /// The seeds belong to several clusters; the text names them.
        case conflict(String)
        /// The seeds agree, and their connections may be used.
        case passed
    }

    /// The client's cluster; `.none` until the check has passed and a node has shown an id.
    private(set) var clusterID = ClusterID.none
    private(set) var verdict = Verdict.wait
    /// The id that each address showed last. It outlives the connection: a cluster that is down for a moment must not lose
    /// its clients to the other one.
    private var ids: [String: ClusterID] = [:]
    private var firstAnswerMs: UInt64?

    /// Whether the verdict will change with time alone.
    var isCountingDown: Bool { verdict == .wait && firstAnswerMs != nil }

    /// Records the id in the handshake of a seed; `.none` is that of a node that has not joined a cluster.
    mutating func record(_ id: ClusterID, at address: String, nowMs: UInt64) {
        guard verdict != .passed else { return }
        ids[address] = id == .none ? nil : id
        firstAnswerMs = firstAnswerMs ?? nowMs
    }

    /// Updates the verdict. Seeds that have neither answered nor failed are awaited for `ClientLimits.seedsWaitMs`.
    mutating func decide(isAwaitingSeeds: Bool, nowMs: UInt64) {
        guard verdict != .passed, let firstAnswerMs else { return }
        let clusters = Set(ids.values)
        if clusters.count > 1 {
            let parts = clusters.map { "\(addresses(of: $0)) (cluster id \($0))" }.sorted()
            verdict = .conflict(
                "the seeds belong to \(clusters.count) different clusters of the same name: "
                    + "\(parts.joined(separator: " and ")); keep only the seeds of one, or join the stray nodes to it "
                    + "with empty data directories")
        } else if isAwaitingSeeds, nowMs < firstAnswerMs + ClientLimits.seedsWaitMs {
            verdict = .wait
        } else {
            verdict = .passed
            clusterID = clusters.first ?? .none
        }
    }

    /// Returns whether a node that shows `id` may be used. When no seed had an id, the first one shown becomes the client's.
    mutating func accept(_ id: ClusterID, at address: String) -> Bool {
        if clusterID == .none, id != .none {
            clusterID = id
            ids[address] = id
        }
        return id == .none || id == clusterID
    }

    /// The log line about a node of another cluster that appeared after the decision.
    func report(ofStranger address: String) -> String {
        "\(address) belongs to another cluster than the one that this client found at \(addresses(of: clusterID)) "
            + "(cluster id \(clusterID)); the client stays with that one and does not use \(address): check the seeds"
    }

    private func addresses(of id: ClusterID) -> String {
        ids.filter { $0.value == id }.keys.sorted().joined(separator: ", ")
    }
}
