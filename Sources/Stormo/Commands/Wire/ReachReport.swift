import CommandKit
import Settings
import StormoClient
import Wire

/// Which node reaches which, in both directions, and how fast.
struct ReachReport: Encodable, Sendable {
    /// One direction between two nodes.
    struct Path: Encodable, Sendable {
        let from: String
        let to: String
        /// Absent when there was no answer.
        let roundTripMs: Double?
        /// Why not.
        let problem: String?
        /// Whether `from` has been asked at all.
        var isKnown = true
    }

    /// The names of all nodes of the ring.
    let nodes: [String]
    /// Every direction.
    let paths: [Path]

    /// Puts together what each node has found; a node that has not answered has found nothing.
    init(_ cluster: ClusterState?, _ reached: [NodeID: Reach]) {
        let members = (cluster?.ringMembers ?? []).sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        nodes = members.map(\.name)
        paths = members.flatMap { from in
            members.filter { $0.id != from.id }.map { to in
                guard let reach = reached[from.id] else {
                    let state = cluster?.stateText(of: from.id) ?? "unknown"
                    return Path(
                        from: from.name, to: to.name, roundTripMs: nil,
                        problem: state == "alive"
                            ? "\(from.name) does not answer this command" : "\(from.name) is \(state)",
                        isKnown: false)
                }
                let found = reach.peers.first { $0.node == to.id }
                return Path(
                    from: from.name, to: to.name, roundTripMs: found?.roundTripUs.map { PingResult.ms(UInt64($0)) },
                    problem: found?.roundTripUs != nil ? nil : found?.failure ?? "no answer within 1 s")
            }
        }
    }

    /// One line for each pair that is apart, in words.
    var problems: [String] {
        var silent: Set<String> = []
        return paths.compactMap { path in
            guard let problem = path.problem else { return nil }
            guard !path.isKnown else { return "\(path.from) → \(path.to): \(problem)" }
            return silent.insert(path.from).inserted ? "\(problem): whom it reaches is not known" : nil
        }
    }

    var lines: [String] {
        var table = TextTable([.init("FROM / TO")] + nodes.map { .init($0, right: true) })
        for from in nodes {
            table.add(
                [from]
                    + nodes.map { to in
                        guard let path = paths.first(where: { $0.from == from && $0.to == to }) else { return "-" }
                        return path.roundTripMs.map { Text.time(ms: $0) } ?? (path.isKnown ? "no" : "?")
                    })
        }
        return table.lines + (problems.isEmpty ? [] : [""] + problems.map { "problem: \($0)" })
    }
}
